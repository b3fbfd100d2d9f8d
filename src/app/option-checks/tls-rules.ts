import { isClusterToken } from '../../client/index.ts';
import { isBytes, type OptionRule, type OptionRules } from '../../common/base/index.ts';
import type { TlsOptions } from '../../common/platform/index.ts';
import { checkObject, invalid, isNonEmptyString, isObject } from '../node-options/value-rules.ts';

const PEM: OptionRule = [
  'PEM data, as a string or a Buffer',
  (value) => isNonEmptyString(value) || isBytes(value),
];
const TLS: OptionRules<TlsOptions> = { cert: PEM, key: PEM, ca: PEM };

export function checkTlsOptions(tls: unknown): void {
  checkObject('tls.', tls, TLS, ['cert', 'key']);
}

/** Checks the options `tls` and `token` of `connect`. No message quotes the token. */
export function checkClientCredentials(tls: unknown, token: unknown): void {
  const { cert, key, ca }: Partial<TlsOptions> = isObject(tls) ? tls : {};
  const hasCertificate = cert !== undefined || key !== undefined;
  if (token === undefined) {
    if (ca !== undefined && !hasCertificate)
      throw invalid(
        'the option token is missing: pass a token, or a certificate in tls.cert and tls.key',
      );
    if (tls !== undefined) checkTlsOptions(tls);
    return;
  }
  if (typeof token !== 'string' || !isClusterToken(token.trim()))
    throw invalid(
      'the token is malformed: it must be the whole string that "quorate token add" has printed, which begins with quorate_',
    );
  if (tls === undefined)
    throw invalid(
      "a token is never sent without TLS: pass the cluster's certificate or its CA as tls: { ca }",
    );
  if (hasCertificate) checkTlsOptions(tls);
  else checkObject('tls.', tls, TLS, ['ca']);
}
