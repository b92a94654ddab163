// Projects that use the features of Compose's format. In their files, `%` is a dollar sign.

export interface Sample {
  readonly files: Readonly<Record<string, string>>
  readonly composeFiles?: readonly string[]
  readonly envFiles?: readonly string[]
  readonly profiles?: readonly string[]
  readonly variables?: Readonly<Record<string, string>>
}

/** Returns a file with the service `a`, which has these keys. */
const service = (keys: string) => `services: {a: {image: a, ${keys}}}\n`
const one = (text: string, others = {}): Sample => ({ files: { 'compose.yaml': text, ...others } })
const two = (first: string, second: string, others = {}): Sample => ({
  files: { 'compose.yaml': first, 'ci/more.yaml': second, ...others },
  composeFiles: ['compose.yaml', 'ci/more.yaml'],
})
const change = (keys: string) => `services: {a: {${keys}}}\n`

const NAMED = service(
  'environment: ["N=%COMPOSE_PROJECT_NAME"], command: "x %{COMPOSE_PROJECT_NAME}"',
)
const WITH_FILES = one(service('environment: ["V=%A %B %C", D]'), {
  '.env': 'A=usual\nB=usual\nD=usual',
  'one.env': 'A=one\nC=one',
  'sub/two.env': 'C=two-%A-%C\nCOMPOSE_PROJECT_NAME=other',
})
const PROFILES = `services:
  always: {image: a}
  one: {image: a, profiles: [one]}
  both: {image: a, profiles: [one, two]}
  three: {image: a, profiles: ["%{P:-three}"]}`
const FULL = service(`hostname: h, working_dir: /w, entrypoint: [e], command: c d,
  environment: {A: a, B: b}, env_file: a.env, ports: ["1:1", "2:2"], deploy: {replicas: 2},
  volumes: [./x:/x, ./y:/gone], networks: {default: {aliases: [other]}}`)
const full = (second: string) => two(FULL, second, { 'a.env': 'B=file\nC=file', 'b.env': 'C=b' })
const SCALARS =
  `10_485_760 010 08 0o17 0x1F 0b11 +5 -0 -0.0 1.0 1.50 1e3 1e21 .5 5. 1_0.5 0.0001 0.00001
  123456.0 1234567.0 9223372036854775807 9223372036854775808 123456789012345678901234 1e400 _1 1_ ._1 .1_0
  True FALSE yes off 1:30 3.7.0 2024-01-02 2024-1-2 2024-02-30 "010" '1_0' ~ null ""`.split(/\s+/)

export const PROJECTS: Readonly<Record<string, Sample>> = {
  'the name of the folder': one(NAMED),
  'the name of the folder of the first file': {
    files: { 'Dev Env/c.yaml': NAMED },
    composeFiles: ['Dev Env/c.yaml'],
  },
  'a name': one(`name: shop\n${NAMED}`),
  'a name with variables': one(`name: %{N:-Big}_shop\n${NAMED}`),
  'a name with accents': one(`name: Café Nord\n${NAMED}`),
  'the name of the last file': two(`name: one\n${NAMED}`, 'name: two'),
  'a name in .env': one(`name: shop\n${NAMED}`, { '.env': 'COMPOSE_PROJECT_NAME=file' }),
  'a name in the environment': { ...one(NAMED), variables: { COMPOSE_PROJECT_NAME: 'shell' } },
  'an empty name in the environment': { ...one(NAMED), variables: { COMPOSE_PROJECT_NAME: '' } },
  'the name in an included file': one('name: shop\ninclude: [sub/in.yaml]', {
    'sub/in.yaml': `name: inner\n${NAMED}`,
  }),

  '.env under the environment': { ...WITH_FILES, variables: { B: 'shell' } },
  '.env beside the file, not in the working directory': {
    files: { 'sub/c.yaml': service('command: "%A %B"'), 'sub/.env': 'A=sub', '.env': 'A=1\nB=2' },
    composeFiles: ['sub/c.yaml'],
  },
  '--env-file': { ...WITH_FILES, envFiles: ['one.env', 'sub/two.env'] },
  COMPOSE_ENV_FILES: { ...WITH_FILES, variables: { COMPOSE_ENV_FILES: 'one.env,sub/two.env' } },
  '--env-file over COMPOSE_ENV_FILES': {
    ...WITH_FILES,
    envFiles: ['sub/two.env'],
    variables: { COMPOSE_ENV_FILES: 'one.env' },
  },
  COMPOSE_DISABLE_ENV_FILE: { ...WITH_FILES, variables: { COMPOSE_DISABLE_ENV_FILE: 'true' } },
  'the forms of env_file': one(service('env_file: a.env'), {
    'a.env':
      '\uFEFFA="1" B=\'2\'\r\nC="x\ny\\t\\0101"\nHOME\nNONE\nGRÖSSE=1\nD=a\t#b #c\nE=#\nF: 1\n1=2\n',
  }),
  'env_file that is raw, optional or repeated': one(
    service(`env_file: [{path: raw.env, format: raw}, {path: none.env, required: false},
      a.env, b.env, a.env]`),
    { 'raw.env': 'R= "%A" # x \n', 'a.env': 'A=a', 'b.env': 'A=b' },
  ),
  'references in env_file': one(
    service('env_file: [a.env, b.env], environment: {OWN: own, BOTH: own, GONE: , DOT: own}'),
    {
      '.env': 'DOT=dot\nA=dot',
      'a.env': 'A=a\nB=a\nBOTH=a\nGONE=a\nX=%A %B %OWN %BOTH %DOT',
      'b.env': 'B=b\nY=%A %B %OWN %BOTH %DOT',
    },
  ),

  'no profile': one(PROFILES),
  '--profile': { ...one(PROFILES), profiles: ['two', 'three'] },
  'all profiles': { ...one(PROFILES), profiles: ['*'] },
  COMPOSE_PROFILES: { ...one(PROFILES), variables: { COMPOSE_PROFILES: 'two, three' } },
  'COMPOSE_PROFILES in .env': one(PROFILES, { '.env': 'COMPOSE_PROFILES=one,x\nP=x' }),
  '--profile over COMPOSE_PROFILES': {
    ...one(PROFILES),
    profiles: ['three'],
    variables: { COMPOSE_PROFILES: 'one' },
  },

  'scalars without quotes': one(
    `services:\n  a:\n    image: a\n    environment:\n      TAGGED: !!str 010\n${SCALARS.map(
      (text, index) => `      V${index}: ${text}\n`,
    ).join('')}`,
  ),
  'texts over several lines': one(`services:
  a:
    image: a
    environment:
      A: |
        x
          y
      B: >-
        x
        y
      C: "x\\
        y \\x41"
      D: x
        y # z`),
  'anchors and merge keys': one(`x-a: &a {A: a, B: a}
x-b: &b {B: b, C: b}
x-service: &service {image: a, environment: *b, ports: [1]}
services:
  a: {<<: *service, environment: {C: own, <<: [*a, *b]}}
  b: *service`),
  'variables in a list': {
    ...one(service('environment: [A=1, A=2, "B=x=y", C=, D, NONE, "%{D}_N=1", E=010, "F= a "]')),
    variables: { D: 'shell' },
  },
  'a command in one text': one(
    service(`entrypoint: 'sh  -c', command: 'a "b c" d\\ e ''f "g"'' "" "%%X \\"h\\""'`),
  ),
  'a command with escapes': one(service(`command: 'a "b\\nc" "d\\\\e" ''f\\g'' h#i'`)),
  'a command over several lines': one(`services:
  a:
    image: a
    command: |
      bash -c "one \\
        two
      three" four \\
      five`),
  ports: one(
    service(`ports: [1, "2", "3:4", "127.0.0.1:5:6", "127.0.0.1::7", "[::1]:8:9", "10-11:12-13",
      "14-16:17", "18:18/udp", "19:19/tcp", "%{P:-20}:21", {target: 22, published: 2_3}]`),
  ),
  mounts: one(
    `${service(`volumes: [./a:/a, ../b:/b:ro, /c:/c, ~/d:/d, data:/e, ./old:/f, ./new:/f/,
      {type: bind, source: g, target: /g}], configs: [one, {source: two, target: /t}],
      secrets: [key, {source: key, target: other}]`)}volumes: {data: {}}
configs: {one: {file: ./one}, two: {content: "%{X:-x} %%Y"}}
secrets: {key: {file: sub/key}}`,
  ),

  'a second file': full(
    change(`hostname: i, command: [z], environment: [A=2, N=2], env_file: b.env, ports: ["3:1"],
      volumes: [./z:/x], deploy: {labels: [a]}, networks: {default: {aliases: [more]}}`),
  ),
  'keys without values in a second file': full(change('hostname: , command: , environment: {A: }')),
  'an empty entry point in a second file': full(change('entrypoint: []')),
  '!reset on keys': full(
    change(`ports: !reset [], volumes: !reset [], command: !reset null, env_file: !reset [],
      hostname: !reset "", networks: !reset {}`),
  ),
  '!reset below keys': full(
    change(`environment: {A: !reset null, B: !reset null}, deploy: {replicas: !reset null},
      networks: {default: {aliases: !reset []}}`),
  ),
  '!reset on a network': full(change('networks: {default: !reset null}')),
  '!reset on an element': one(service('ports: [!reset "1:1", "2:2"]')),
  '!reset on a service': full('services: {a: !reset null, b: {image: b}}'),
  '!override on keys': full(
    change(`ports: !override ["3:3"], environment: !override {N: n}, volumes: !override [./z:/z],
      networks: {default: {aliases: !override [new]}}`),
  ),
  '!override on a service': full('services: {a: !override {image: b, ports: ["3:3"]}}'),
  '!override on all services': full('services: !override {b: {image: b}}'),
  '!override on profiles': two(PROFILES, 'services: {one: {profiles: !override []}}'),
  'configs in a second file': two(
    `${service('configs: [one, two]')}configs: {one: {file: a}, two: {file: b}}`,
    'configs: {one: {name: x}, two: !override {content: c}}',
  ),
  'several documents': one(
    `---\n${FULL}---\n${change('ports: !override ["3:3"], environment: [A=2]')}...\n---\nname: n`,
    { 'a.env': 'N=%COMPOSE_PROJECT_NAME' },
  ),

  'extends in a chain': one(
    `services:
  a: {extends: b, environment: [A=a], ports: !override ["3:3"]}
  b: {extends: {file: sub/base.yaml, service: c}, environment: {B: b, D: !reset null}}`,
    {
      'sub/base.yaml': `services:
  c: {extends: d, env_file: c.env, volumes: [./v:/v], ports: ["1:1"]}
  d: {image: d, command: d, environment: {A: d, D: d, E: "%E"}}`,
      'sub/c.env': 'C=c',
      'sub/.env': 'E=unread',
    },
  ),
  'extends in a second file': two(
    service('environment: [A=1, B=1]'),
    'services: {a: {extends: b}, b: {image: b, environment: [B=2]}}',
  ),
  'extends from several documents': one(change('extends: {file: base.yaml, service: a}'), {
    'base.yaml': `${service('environment: [A=1, B=1]')}---\n${change('environment: [B=2]')}`,
  }),
  'include with its own variables': one(
    `include:
  - one/c.yaml
  - {path: [two/c.yaml, two/more.yaml], env_file: two.env, project_directory: .}`,
    {
      '.env': 'B=outer',
      'base.yaml': 'services: {base: {image: a, environment: ["V=%A %B"]}}',
      'one/.env': 'A=one\nB=one',
      'one/c.yaml': change('extends: {file: ../base.yaml, service: base}, volumes: [./v:/v]'),
      'two.env': 'A=two',
      'two/c.yaml': 'services: {b: {extends: {file: base.yaml, service: base}, volumes: [./v:/v]}}',
      'two/more.yaml': 'services: {b: {ports: ["1:1"]}}',
    },
  ),
  'a change to an included service': one(
    `include: [in.yaml]\n${change('environment: [B=2], ports: !override ["2:2"]')}`,
    { 'in.yaml': service('environment: [A=1, B=1], ports: ["1:1"]') },
  ),
  'extends of an included service': one('include: [in.yaml]\nservices: {b: {extends: a}}', {
    'in.yaml': service('environment: [A=1]'),
  }),
}

export const REFUSED: Readonly<Record<string, Sample>> = {
  'a missing --env-file': { ...WITH_FILES, envFiles: ['none.env'] },
  'a missing file in COMPOSE_ENV_FILES': { ...WITH_FILES, variables: { COMPOSE_ENV_FILES: 'no' } },
  'a missing env_file': one(service('env_file: none.env')),
  'a required variable': one(service('command: "%{NONE:?}"')),
  'a reference without an end': one(service('command: "%{A"')),
  'a quote without an end': one(NAMED, { '.env': 'A="a\n' }),
  'a name with a space': one(NAMED, { '.env': 'A B=c\n' }),
  'an anchor of another document': one(`${NAMED}---\nx-a: *a`),
  'a document that is a list': one(`${NAMED}---\n- a`),
  'extends in a circle': one(service('extends: a')),
  'a port that is none': one(service('ports: ["x:1"]')),
}
