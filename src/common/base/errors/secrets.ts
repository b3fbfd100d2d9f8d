/** The secret of a stored token, even a part of it. The id before it is no secret, and tells which token is meant. */
const TOKEN_SECRET = /(quorate_[0-9a-f]{16}_)[0-9a-f]+/gi;
const PRIVATE_KEY =
  /(-----BEGIN [A-Z ]{0,20}PRIVATE KEY-----).*?(?:-----END [A-Z ]{0,20}PRIVATE KEY-----|$)/gs;

/**
 * Replaces the secrets in a message with an ellipsis. Messages quote names and paths, and a user may have put a token or
 * a key in their place.
 */
export function withoutSecrets(text: string): string {
  return text.replace(TOKEN_SECRET, '$1…').replace(PRIVATE_KEY, '$1…');
}
