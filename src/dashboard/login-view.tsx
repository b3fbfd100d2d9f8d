import { useEffect, useState } from 'preact/hooks';
import { forgetToken, keepToken } from './token.ts';

/** Matches a character that no token has. Most of them cannot even be sent in an HTTP header. */
const FOREIGN = /[^!-~]/u;

/** Asks for an access token. `refusal` is the node's reason for not letting the user in. */
export function LoginView({ refusal }: { readonly refusal: string }) {
  const [token, setToken] = useState('');
  // Keep the first reason. Once the refused token is forgotten, the node only says that it needs one.
  const [reason, setReason] = useState(refusal);
  useEffect(forgetToken, []);
  const signIn = (text: string): void => {
    const [foreign] = FOREIGN.exec(text) ?? [];
    if (foreign === undefined) {
      keepToken(text);
      location.reload();
    } else {
      setReason(
        `a token cannot contain the character "${foreign}": paste it without quotation marks or spaces`,
      );
    }
  };
  return (
    <form
      class="panel enter"
      onSubmit={(event) => {
        event.preventDefault();
        if (token.trim() !== '') signIn(token.trim());
      }}
    >
      <img src="icon.svg" alt="" width="48" height="48" />
      <h1>Quorate</h1>
      <p class="reason" role="alert">
        {reason}
      </p>
      <label>
        Access token
        <input
          type="password"
          autocomplete="current-password"
          value={token}
          onInput={({ currentTarget }) => setToken(currentTarget.value)}
        />
      </label>
      <button type="submit" class="primary">
        Open
      </button>
      <p class="quiet">
        Use a token from the node's token file, or open the dashboard from a terminal:{' '}
        <code>quorate dashboard --http-token-file FILE</code>
      </p>
    </form>
  );
}
