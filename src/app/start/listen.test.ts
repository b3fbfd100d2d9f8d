import { expect, test } from 'vitest';
import { hangUp } from '../../common/base/index.ts';
import { TcpNetwork } from '../../common/platform/index.ts';
import { listen } from './listen.ts';

test('listening on an address fails until its present listener has closed', async () => {
  const network = new TcpNetwork();
  const { address, close } = await listen(network, '127.0.0.1:0', hangUp);
  await expect(listen(network, address, hangUp)).rejects.toMatchObject({ code: 'ADDRESS_IN_USE' });
  await close();
  await (await listen(network, address, hangUp)).close();
});
