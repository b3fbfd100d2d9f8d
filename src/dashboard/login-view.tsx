import { useState } from 'preact/hooks';
import { keepToken } from './call.ts';

export function LoginView({ reason }: { readonly reason: string }) {
  const [token, setToken] = useState('');
  return (
    <form
      class="panel enter"
      onSubmit={(event) => {
        event.preventDefault();
        if (token.trim() === '') return;
        keepToken(token.trim());
        location.reload();
      }}
    >
      <img src="icon.svg" alt="" width="48" height="48" />
      <h1>Quorate</h1>
      <p class="quiet">{reason}</p>
      <label>
        Access token, from the node's <code>--http-token-file</code>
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
        Or open the dashboard from a terminal: <code>quorate dashboard --http-token-file FILE</code>
      </p>
    </form>
  );
}
