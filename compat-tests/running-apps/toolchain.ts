import { copyJars, installOnce, pythonWith } from '../runner/toolchains.ts'

export const sparkVersion = '4.1.1'

export const sparkJars = () =>
  installOnce(`spark-${sparkVersion}`, (folder) =>
    copyJars('spark-pom.xml', folder, [`-Dspark.version=${sparkVersion}`]),
  )

export const pytestPython = () =>
  pythonWith('running-apps-python', [
    'aiokafka==0.14.0',
    'confluent-kafka==2.16.1',
    'kafka-python==3.0.12',
    'pytest==8.4.2',
    'pytest-randomly==4.0.1',
    'pytest-xdist==3.8.0',
  ])
