import { download } from '../runner/download.ts'
import { installOnce, python } from '../runner/toolchains.ts'

export const pyarrowVersion = '27.0.0'

/** Returns the folder for `PYTHONPATH`. */
export function pyarrow(): string {
  return installOnce(`pyarrow-${pyarrowVersion}`, (target) => {
    const pip = ['-m', 'pip', '--disable-pip-version-check', 'install', '--quiet']
    download(python(), [...pip, `--target=${target}`, `pyarrow==${pyarrowVersion}`], target)
  })
}
