// Requests to a node's HTTP port. Unlike `fetch`, these can trust a certificate and present one.
import { once } from 'node:events';
import http from 'node:http';
import https from 'node:https';
import { text } from 'node:stream/consumers';

/**
 * How a client proves who it is, as `clientOptions` of settings.js returns it.
 * @typedef {object} Credentials
 * @property {{ ca: string, cert?: string, key?: string }} [tls]
 * @property {string} [token]
 */

/**
 * Sends a POST if there is a `body`, and otherwise a GET.
 * @param {string} target HOST:PORT and the path.
 * @param {Credentials & { body?: string | undefined, signal?: AbortSignal }} options
 * @returns {Promise<{ status: number | undefined, text: string }>}
 */
export async function httpRequest(target, { tls, token, body, signal }) {
  const options = {
    method: body === undefined ? 'GET' : 'POST',
    headers: token === undefined ? {} : { authorization: `Bearer ${token}` },
    signal,
  };
  // The tests' certificate names localhost, but not every loopback address.
  const request =
    tls === undefined
      ? http.request(`http://${target}`, options)
      : https.request(`https://${target}`, { ...options, ...tls, servername: 'localhost' });
  // An error after the headers also ends the response, and is thrown from there.
  request.on('error', () => undefined).end(body);
  const [response] = await once(request, 'response');
  return { status: response.statusCode, text: await text(response) };
}
