// A Debian guest under QEMU's software emulation, with its own kernel, systemd and Docker, and no network device.
import * as fs from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { Program } from '../../support/launch/program.js';
import { builtImage, rootFileSystem, run } from './image.ts';

const POLL_MS = 200;
const JOB_MS = 3_000_000;

/** Runs each script that appears in the shared folder, and leaves its output and exit code there. */
const AGENT = `#!/bin/bash
export HOME=/root PATH=/usr/local/bin:/usr/sbin:/usr/bin NO_COLOR=1
cd /lab/jobs
while sleep 0.5; do
  for script in *.sh; do
    [[ -e $script ]] || continue
    job=$PWD/\${script%.sh}
    mv "$script" "$job.running"
    (cd /root; bash -e "$job.running" >"$job.output" 2>&1 </dev/null; echo $? >"$job.code") &
  done
done
`;

const FILES = {
  'etc/hostname': 'n1\n',
  'etc/hosts': '127.0.0.1 localhost\n127.0.1.1 n1\n10.9.0.2 n2\n10.9.0.3 n3\n',
  'etc/resolv.conf': 'nameserver 127.0.0.1\n',
  'etc/fstab': '/dev/vda / ext4 defaults 0 1\nlab /lab 9p trans=virtio,msize=512000 0 0\n',
  'usr/local/bin/lab-agent': AGENT,
  'etc/systemd/system/lab.service': `[Unit]
RequiresMountsFor=/lab
[Service]
ExecStart=/usr/local/bin/lab-agent
OOMPolicy=continue
[Install]
WantedBy=multi-user.target
`,
};

/** Skips systemd, which takes most of a boot. */
const ONLY_THE_AGENT =
  'init=/bin/bash -- -c "export PATH=/usr/sbin:/usr/bin; modprobe -a 9pnet_virtio 9p; mount /lab; ip link set lo up; exec /usr/local/bin/lab-agent"';

export interface BootOptions {
  readonly hasSystemd?: boolean;
  /** By default the guest's clock counts instructions, so that timeouts suit its speed. A real clock emulates faster. */
  readonly hasRealClock?: boolean;
}

export class Guest {
  /** The folder that the guest sees as /lab. It has the image as image.tar. */
  readonly shared: string;
  readonly #directory: string;
  readonly #boot: string;
  #qemu: Program | undefined;
  #jobs = 0;

  /** Makes a system disk on which the package is installed as in the image, and the empty disks /dev/vdb and /dev/vdc. */
  constructor(directory: string) {
    const image = builtImage();
    const system = rootFileSystem('guest');
    const root = join(directory, 'root');
    this.#directory = directory;
    this.#boot = join(system, 'boot');
    this.shared = join(directory, 'shared');
    fs.mkdirSync(join(this.shared, 'jobs'), { recursive: true });
    fs.copyFileSync(image.archive, join(this.shared, 'image.tar'));
    run('cp', '--archive', '--link', system, root);
    run(
      'cp',
      '--archive',
      '--remove-destination',
      `${image.root}/usr/local/.`,
      `${root}/usr/local`,
    );
    for (const [path, text] of Object.entries(FILES)) {
      // The file is a hard link into the cache.
      fs.rmSync(join(root, path), { force: true });
      fs.writeFileSync(join(root, path), text, { mode: text.startsWith('#!') ? 0o755 : 0o644 });
    }
    fs.mkdirSync(join(root, 'lab'));
    run('systemctl', '--quiet', '--root', root, 'enable', 'lab');
    run('mkfs.ext4', '-q', '-d', root, join(directory, 'vda'), '16G');
    run('truncate', '--size', '4G', join(directory, 'vdb'), join(directory, 'vdc'));
    fs.rmSync(root, { recursive: true });
  }

  boot({ hasSystemd = true, hasRealClock = false }: BootOptions = {}): void {
    const file = (name: string): string =>
      join(this.#boot, fs.readdirSync(this.#boot).find((each) => each.startsWith(name)) ?? name);
    const kernel = 'root=/dev/vda console=ttyS0 quiet mitigations=off';
    this.#qemu = new Program(
      [
        ['setpriv', '--pdeathsig', 'KILL', 'qemu-system-x86_64', '-nodefaults', '-no-reboot'],
        ['-accel', 'tcg,tb-size=1024', '-cpu', 'Westmere', '-m', '3G'],
        [
          '-nic',
          'none',
          '-display',
          'none',
          '-serial',
          'file:console',
          '-device',
          'virtio-rng-pci',
        ],
        hasRealClock ? [] : ['-icount', 'shift=0,sleep=on', '-rtc', 'clock=vm'],
        ['-kernel', file('vmlinuz'), '-initrd', file('initrd')],
        ['-append', hasSystemd ? `${kernel} rw` : `${kernel} ro ${ONLY_THE_AGENT}`],
        // The host outlives a power cut, so its cache can play the drive.
        ...['vda', 'vdb', 'vdc'].map((disk) => [
          '-drive',
          `file=${disk},format=raw,if=virtio,cache=unsafe`,
        ]),
        ['-virtfs', 'local,path=shared,mount_tag=lab,security_model=none'],
      ].flat(),
      { cwd: this.#directory },
    );
  }

  /** Starts a script of `bash -e` as root, and returns the path of its files without their extension. */
  start(script: string): string {
    const job = join(this.shared, 'jobs', String(++this.#jobs));
    fs.writeFileSync(job, script);
    fs.renameSync(job, `${job}.sh`);
    return job;
  }

  /** Runs a script to its end, and returns its output. Throws if it fails. */
  async run(script: string): Promise<string> {
    const job = this.start(script);
    const deadline = performance.now() + JOB_MS;
    while (textOf(`${job}.code`) === '' && !this.#qemu?.hasEnded && performance.now() < deadline)
      await sleep(POLL_MS);
    const [code, output] = [textOf(`${job}.code`).trim(), textOf(`${job}.output`)];
    if (code === '0') return output;
    const machine = `${this.#qemu?.output}${textOf(join(this.#directory, 'console')).slice(-2_000)}`;
    throw new Error(`${script}\nended with "${code}":\n${output}\n${machine}`);
  }

  /** Runs a script, and then at once shuts the guest down in order. Resolves when it is off. */
  async powerOffAfter(script: string): Promise<void> {
    const job = this.start(`${script}\nsystemctl poweroff`);
    const { code } = (await this.#qemu?.finish(JOB_MS)) ?? {};
    if (code !== 0) throw new Error(`the guest did not power off:\n${textOf(`${job}.output`)}`);
  }

  /** Loses whatever the guest has not given to its disks. */
  async cutPower(): Promise<void> {
    await this.#qemu?.stop('SIGKILL');
  }
}

/** Returns '' for a file that does not exist yet. */
export function textOf(path: string): string {
  return fs.existsSync(path) ? fs.readFileSync(path, 'utf8') : '';
}
