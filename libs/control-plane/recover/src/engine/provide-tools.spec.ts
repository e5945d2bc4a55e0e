import { planRestoreToolInstallation } from './provide-tools.ts';
import { type Session } from './session.ts';

const IMAGE = 'registry.k8s.io/etcd:3.5.16-0';

/** Plans the programs of a blank host whose containerd has no images. */
async function planBlankHost(pullProblem: string | undefined) {
  const events: string[] = [];
  let hasImage = false;
  const operations = {
    findTools: () =>
      Promise.resolve(
        hasImage ? { restore: '/copied/etcdutl', etcd: '/copied/etcd' } : { imageToPull: IMAGE },
      ),
    provideImage(image: string) {
      events.push(`pull ${image}`);
      hasImage = pullProblem === undefined;
      return Promise.resolve(pullProblem);
    },
    identifyTool: (path: string) => Promise.resolve({ path, program: 'etcdutl', version: '3.5.16' }),
    keepTool: (path: string) => Promise.resolve(path),
  };
  const session = { options: {}, isLocal: false, signal: new AbortController().signal };
  const targets = [{ name: 'cp4', operations, member: {} }] as unknown as Parameters<
    typeof planRestoreToolInstallation
  >[1];
  const [install] = await planRestoreToolInstallation(session as unknown as Session, targets, '3.5.16');
  return { events, install: install! };
}

describe('a blank host without images, and a workstation without etcdutl', () => {
  const { PATH } = process.env;
  beforeEach(() => void (process.env['PATH'] = '/nonexistent'));
  afterEach(() => void (process.env['PATH'] = PATH));

  it("get the programs from etcd's image, which is pulled only after the plan", async () => {
    const { events, install } = await planBlankHost(undefined);
    expect(events).toEqual([]);
    expect(await install()).toEqual({ restore: '/copied/etcdutl', etcd: '/copied/etcd' });
    expect(events).toEqual([`pull ${IMAGE}`]);
  });

  it('end the command if the image cannot be pulled', async () => {
    const { install } = await planBlankHost('no such host');
    await expect(install()).rejects.toThrow(`cp4 cannot pull ${IMAGE}: no such host`);
  });
});
