import { UsageError } from '../../../../settings/index.ts';

const PARTS =
  /^[^:]+:\/\/(?:(?<login>[^/]*)@)?(?<hosts>[^/?]*)(?:\/(?<dbname>[^?@]*))?(?:\?(?<query>.*))?$/s;
const HOST = /^(?:\[(?<ipv6>[^\]]+)\]|(?<name>[^:]*))(?::(?<port>\d*))?$/;
const PARAMETER = /^(?<keyword>[\w%.-]+)=(?<value>.*)$/s;

/**
 * Returns the parameters of a URL by libpq's keywords. `URL` cannot read it, since it may have several hosts or none,
 * and a `+` is no space. Throws a UsageError that repeats no part of the URL, because a mistyped password can be anywhere.
 */
export function parseUrl(url: string): Map<string, string> {
  const { login = '', hosts, dbname = '', query = '' } = partsOf(PARTS, url);
  const [user, ...password] = login.split(':');
  const addresses = hosts.split(',').map((each) => partsOf(HOST, each));
  const positional = Object.entries({
    user,
    password: password.join(':'),
    host: addresses.map(({ ipv6, name }) => ipv6 ?? name).join(),
    port: addresses.map(({ port }) => port).join(),
    dbname,
  });
  const parameters = new Map<string, string>();
  for (const [keyword, value] of positional)
    if (value !== '') parameters.set(keyword, decoded(value));
  for (const pair of query.split('&').filter((each) => each !== '')) {
    // libpq takes this from JDBC.
    const { keyword, value } = partsOf(PARAMETER, pair === 'ssl=true' ? 'sslmode=require' : pair);
    parameters.set(decoded(keyword), decoded(value));
  }
  return parameters;
}

function partsOf(pattern: RegExp, text: string): Record<string, string> {
  return pattern.exec(text)?.groups ?? refuseUrl();
}

function decoded(text: string): string {
  try {
    return decodeURIComponent(text);
  } catch {
    return refuseUrl();
  }
}

function refuseUrl(): never {
  throw new UsageError(
    'the URL is not valid. In a name or password, write / as %2F, @ as %40 and % as %25, or set PGPASSWORD instead',
  );
}
