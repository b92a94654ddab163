import { copyJars, installOnce, pythonWith } from '../runner/toolchains.ts'

export const sparkVersion = '4.3.0'

export const sparkJars = () =>
  installOnce(`spark-${sparkVersion}`, (folder) =>
    copyJars('spark-pom.xml', folder, [`-Dspark.version=${sparkVersion}`]),
  )

export const pytestPython = () =>
  pythonWith('running-apps-python', [
    'aiokafka==0.15.0',
    'confluent-kafka==2.16.2',
    'kafka-python==3.0.13',
    'pytest==9.2.0',
    'pytest-randomly==5.1.0',
    'pytest-xdist==3.9.0',
  ])
