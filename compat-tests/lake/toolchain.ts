import { download } from '../runner/download.ts'
import { installOnce, python, pythonWith } from '../runner/toolchains.ts'

export const pyarrowVersion = '27.0.0'

/** Returns the folder for `PYTHONPATH`. */
export function pyarrow(): string {
  return installOnce(`pyarrow-${pyarrowVersion}`, (target) => {
    const pip = ['-m', 'pip', '--disable-pip-version-check', 'install', '--quiet']
    download(python(), [...pip, `--target=${target}`, `pyarrow==${pyarrowVersion}`], target)
  })
}

const READERS = ['pyspark==4.3.0', `pyarrow==${pyarrowVersion}`, 'duckdb==2.0.1']
export const readersVersions = READERS.join(', ').replaceAll('==', ' ')
export const readersPython = () => pythonWith('lake-readers-python', READERS)
