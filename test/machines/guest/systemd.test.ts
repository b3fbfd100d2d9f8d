import { cpSync, readFileSync, writeFileSync } from 'node:fs';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { directoryForFile } from '../../support/temporary-directory.ts';
import { Guest } from '../support/guest.ts';
import { run } from '../support/image.ts';
import { CHECKOUT, commandsOf } from '../support/manual.ts';

/*
 * Runs both units as they are, on the host n1. Copies of a unit in network namespaces stand in for n2 and n3, and a disk
 * with the mount option _netdev for a network disk with the backups.
 */

const root = directoryForFile('systemd');
const RECIPE = 'docs/operate/production.md';
const OTHER_HOSTS = ['n2', 'n3'];
const NETWORK = `ip link add bridge0 type bridge
  ip address add 10.9.0.1/24 dev bridge0
  ip link set bridge0 up
  for n in 2 3; do
    mkdir -p /etc/netns/n$n
    sed 's/127.0.1.1/10.9.0.1/' /etc/hosts >/etc/netns/n$n/hosts
    ip netns add n$n
    ip link add port$n type veth peer name eth0 netns n$n
    ip link set port$n master bridge0 up
    ip -n n$n address add 10.9.0.$n/24 dev eth0
    ip -n n$n link set eth0 up
    ip -n n$n link set lo up
  done`;
const NETWORK_UNIT = `[Unit]
Before=network-online.target
RequiresMountsFor=/lab
[Service]
Type=oneshot
RemainAfterExit=yes
ExecStart=bash -e /lab/network.sh
[Install]
WantedBy=network-online.target
`;
let guest: Guest;

/** Puts the unit, and its copies for the other hosts, into /lab. */
function shareUnits(name: string, path: string): void {
  const unit = readFileSync(`${CHECKOUT}/${path}`, 'utf8');
  writeFileSync(`${guest.shared}/${name}.service`, unit);
  for (const host of OTHER_HOSTS) {
    const own = `[Service]\nNetworkNamespacePath=/run/netns/${host}\nBindReadOnlyPaths=/etc/netns/${host}/hosts:/etc/hosts`;
    const copy = unit
      .replaceAll('%H', host)
      .replace(new RegExp(`(StateDirectory=|/var/lib/)${name}`, 'g'), `$&-${host}`)
      .replace('[Service]', own);
    writeFileSync(`${guest.shared}/${name}-${host}.service`, copy);
  }
}

beforeAll(async () => {
  guest = new Guest(root);
  writeFileSync(`${guest.shared}/network.sh`, NETWORK);
  writeFileSync(`${guest.shared}/hosts.service`, NETWORK_UNIT);
  shareUnits('quorate', 'examples/systemd/quorate.service');
  shareUnits('notes', 'examples/production/notes.service');
  cpSync(`${CHECKOUT}/examples/production`, `${guest.shared}/notes`, { recursive: true });
  const modules = ['hono', '@hono', 'drizzle-orm'].map((name) => `node_modules/${name}`);
  run('tar', '--create', '--file', `${guest.shared}/modules.tar`, ...modules);
  guest.boot();
  await guest.run(`cp /lab/*.service /etc/systemd/system
    mkfs.ext4 -q /dev/vdb
    mkdir /mnt/backup
    echo '/dev/vdb /mnt/backup ext4 _netdev 0 0' >>/etc/fstab
    systemctl daemon-reload
    mount /mnt/backup
    systemctl enable --now hosts`);
});

afterAll(() => guest?.cutPower());

describe.each([
  {
    name: 'quorate',
    setUp: `useradd --system quorate
      echo BACKUP_TO=/mnt/backup/quorate >environment
      chgrp quorate cluster.crt cluster.key ca.crt
      chmod 640 cluster.crt cluster.key ca.crt
      chmod 600 data.key backup.key
      systemctl enable --now quorate`,
  },
  {
    name: 'notes',
    setUp: `echo QUORATE_BACKUP_TO=/mnt/backup/notes >backup.env
      cp -r /lab/notes /opt
      tar --extract --file /lab/modules.tar --directory /opt/notes
      cp -r /usr/local/lib/node_modules/quorate /opt/notes/node_modules
      ${commandsOf(RECIPE, 'useradd')}`,
  },
])('the unit $name', ({ name, setUp }) => {
  const others = OTHER_HOSTS.map((host) => `${name}-${host}`).join(' ');
  const secrets = `/etc/${name}`;
  const cluster = `-s n1:9001,n2:9001,n3:9001 --cert ${secrets}/cluster.crt --key ${secrets}/cluster.key`;
  const shell = (sql: string): string => `quorate shell ${cluster} lab '${sql}'`;
  const untilStatusSays = (text: string): string =>
    `until quorate status ${cluster} >status && grep -q '${text}' status; do sleep 5; done`;
  const healthy = untilStatusSays('3 of 3 voters are healthy');
  const notes = 'SELECT group_concat(id, 0) FROM note';

  afterAll(() => guest.run(`systemctl disable --now ${name} ${others}`));

  test('forms a cluster with backups', async () => {
    await guest.run(`mkdir ${secrets} && cd ${secrets}
      install -d -m 777 /mnt/backup/${name}
      ${commandsOf(RECIPE, 'openssl req')}
      ${setUp}
      systemctl enable --now ${others}
      cd
      ${healthy}
      ${shell('CREATE TABLE note AS SELECT 1 AS id')}
      ${untilStatusSays('newest backup: ')}`);
  });

  test('has an audit log', async () => {
    const log = await guest.run(`quorate shell ${cluster} scrap 'CREATE TABLE t (x)'
      quorate delete ${cluster} scrap --yes
      journalctl --unit '${name}*'`);
    expect(log).toMatch(/ info +.*deleted.* database=scrap .*caller=/);
  });

  test('is restarted after a crash', async () => {
    const restarts = await guest.run(`systemctl kill --signal KILL ${name}
      ${shell('INSERT INTO note VALUES (2)')} >/dev/null
      ${healthy}
      systemctl show --property NRestarts --value ${name}`);
    expect(restarts).toBe('1\n');
  });

  test('archives its last write at poweroff, and starts at boot', async () => {
    await guest.powerOffAfter(shell('INSERT INTO note VALUES (3)'));
    guest.boot({ hasSystemd: false });
    const restored = await guest.run(`mount -t tmpfs none /tmp && mount -o ro /dev/vdb /mnt/backup
      quorate restore --dir /tmp/restored --address n1:9001 --unencrypted --backup-key-file ${secrets}/backup.key /mnt/backup/${name}
      quorate dump /tmp/restored lab /tmp/lab.sqlite
      node -p "new (require('node:sqlite').DatabaseSync)('/tmp/lab.sqlite').prepare('${notes}').get()"`);
    await guest.cutPower();
    guest.boot();
    expect(restored).toContain('10203');
    expect(await guest.run(`${healthy}\n${shell(notes)}`)).toContain('10203');
  });
});
