/** What users ask of Connect's REST API, in an order that both servers can follow. */
import { until } from '../servers/until.ts'

export interface Exchange {
  readonly request: string
  readonly status: number
  readonly type: string | null
  readonly location: string | undefined
  readonly body: unknown
}

/** `sink` is the config of one that reads the topic `lines`, which has three records. */
export async function converse(url: string, sink: Record<string, string>): Promise<Exchange[]> {
  const exchanges: Exchange[] = []
  const send = async (method: string, path: string, json?: unknown) => {
    const body = typeof json === 'string' ? json : (JSON.stringify(json) ?? null)
    const headers = { 'content-type': 'application/json' }
    const response = await fetch(url + path, { method, headers, body })
    const text = await response.text()
    return {
      status: response.status,
      type: text === '' ? null : response.headers.get('content-type'),
      location: response.headers.get('location')?.replace(url, ''),
      body: /^[[{]/.test(text) ? JSON.parse(text) : text,
    }
  }
  const ask = async (method: string, path: string, json?: unknown, note = '') => {
    const answer = await send(method, path, json)
    exchanges.push({ request: `${method} ${path} ${note}`.trim(), ...answer })
  }
  const shows = (path: string, pattern: RegExp) =>
    until(`${path} shows ${pattern}`, async () =>
      pattern.test(JSON.stringify((await send('GET', path)).body)),
    )
  const is = (name: string, state: string) =>
    shows(
      `/connectors/${name}/status`,
      new RegExp(`"${state}".*"tasks":\\[${state === 'STOPPED' ? '\\]' : `.*"${state}"`}`),
    )
  const plugin = `/connector-plugins/${sink['connector.class']}/config`
  const offsets = (offset: unknown, topic = 'lines') => ({
    offsets: [{ partition: { kafka_topic: topic, kafka_partition: 0 }, offset }],
  })

  for (const path of ['/', '/health', '/connectors', '/connectors/', '/nothing']) {
    await ask('GET', path)
  }
  await ask('DELETE', '/connectors')
  for (const part of ['', '/config', '/status', '/tasks', '/tasks/0/status', '/topics']) {
    await ask('GET', `/connectors/none${part}`)
  }
  await ask('GET', '/connectors/none/offsets')
  for (const verb of ['pause', 'resume', 'stop']) await ask('PUT', `/connectors/none/${verb}`)
  await ask('POST', '/connectors/none/restart')
  await ask('POST', '/connectors/none/tasks/0/restart')
  await ask('PATCH', '/connectors/none/config', {})
  await ask('DELETE', '/connectors/none')

  await ask('GET', '/connector-plugins')
  await ask('GET', '/connector-plugins?connectorsOnly=false')
  await ask('GET', plugin)
  await ask('GET', '/connector-plugins/JsonConverter/config')
  await ask('GET', '/connector-plugins/Nothing/config')
  await ask('PUT', `${plugin}/validate`, { ...sink, name: 'a' }, 'valid')
  await ask('PUT', `${plugin}/validate`, sink, 'without a name')
  await ask('PUT', `${plugin}/validate`, { ...sink, name: 'a', 'tasks.max': 0 }, 'no tasks')
  await ask('PUT', `${plugin}/validate`, {}, 'empty')
  await ask('PUT', `${plugin}/validate`, { 'connector.class': 'Other' }, 'another class')
  await ask('PUT', '/connector-plugins/Nothing/config/validate', { 'connector.class': 'Nothing' })

  const create = (note: string, json: unknown) => ask('POST', '/connectors', json, note)
  await create('without a name', { config: sink })
  await create('without a config', { name: 'a' })
  await create('flat', { name: 'a', ...sink })
  await create('not JSON', '{"name": ')
  await create('without a class', { name: 'a', config: { topics: 'lines' } })
  await create('unknown class', { name: 'a', config: { ...sink, 'connector.class': 'Nothing' } })
  await create('two names', { name: 'a', config: { ...sink, name: 'b' } })
  await create('no topics', { name: 'a', config: { ...sink, topics: '' } })
  await create('bad value', { name: 'a', config: { ...sink, 'errors.tolerance': 'some' } })
  await create('bad state', { name: 'a', config: sink, initial_state: 'ASLEEP' })
  await create('numbers', { name: ' a ', config: { ...sink, 'tasks.max': 1 } })
  await is('a', 'RUNNING')
  await create('again', { name: 'a', config: sink })
  await shows('/connectors/a/offsets', /"kafka_offset":3/)
  await shows('/connectors/a/topics', /lines/)
  for (const part of ['', '/config', '/status', '/tasks', '/topics', '/offsets']) {
    await ask('GET', `/connectors/a${part}`)
  }
  for (const task of ['0', '1', 'x']) await ask('GET', `/connectors/a/tasks/${task}/status`)
  for (const query of ['', '?expand=status', '?expand=info&expand=status', '?expand=other']) {
    await ask('GET', `/connectors${query}`)
  }
  await ask('PATCH', '/connectors/a/offsets', offsets({ kafka_offset: 1 }), 'running')
  await ask('DELETE', '/connectors/a/offsets', undefined, 'running')
  await ask('PUT', '/connectors/a/config', { ...sink, name: 'b' }, 'another name')
  await ask('PUT', '/connectors/a/config', { ...sink, 'errors.tolerance': 'all' })
  await is('a', 'RUNNING')
  await ask('PATCH', '/connectors/a/config', {
    'errors.tolerance': null,
    'errors.log.enable': true,
  })
  await is('a', 'RUNNING')
  await ask('PATCH', '/connectors/a/config', { 'tasks.max': 'x' }, 'bad value')
  for (const query of ['', '?includeTasks=true', '?includeTasks=true&onlyFailed=true']) {
    await ask('POST', `/connectors/a/restart${query}`)
    await is('a', 'RUNNING')
  }
  for (const task of ['0', '1']) await ask('POST', `/connectors/a/tasks/${task}/restart`)
  await is('a', 'RUNNING')
  await ask('PUT', '/connectors/a/pause')
  await is('a', 'PAUSED')
  await ask('GET', '/connectors/a/status', undefined, 'paused')
  await ask('PUT', '/connectors/a/stop')
  await is('a', 'STOPPED')
  for (const part of ['', '/status', '/tasks']) {
    await ask('GET', `/connectors/a${part}`, undefined, 'stopped')
  }
  await ask('PUT', '/connectors/a/topics/reset')
  await ask('PATCH', '/connectors/a/offsets', { offsets: [] }, 'none')
  await ask('PATCH', '/connectors/a/offsets', offsets({ kafka_offset: -1 }), 'negative')
  await ask('PATCH', '/connectors/a/offsets', offsets({ kafka_offset: 1 }))
  await ask('GET', '/connectors/a/offsets', undefined, 'altered')
  await ask('DELETE', '/connectors/a/offsets')
  await ask('GET', '/connectors/a/offsets', undefined, 'reset')
  await ask('PUT', '/connectors/a/resume')
  await is('a', 'RUNNING')
  await ask('DELETE', '/connectors/a')
  await ask('GET', '/connectors/a', undefined, 'deleted')

  await create('stopped', { name: 'b c', config: sink, initial_state: 'stopped' })
  await is('b%20c', 'STOPPED')
  await ask('DELETE', '/connectors/b%20c')
  const failing = { ...sink, 'value.converter': 'JsonConverter' }
  await ask('PUT', '/connectors/d/config', failing, 'new')
  await shows('/connectors/d/status', /FAILED/)
  await ask('GET', '/connectors/d/status', undefined, 'failed')
  await ask('POST', '/connectors/d/restart?includeTasks=true&onlyFailed=true')
  await ask('DELETE', '/connectors/d')

  await ask('GET', '/admin/loggers')
  await ask('GET', '/admin/loggers/root')
  await ask('GET', '/admin/loggers/nothing')
  await ask('PUT', '/admin/loggers/root', {}, 'no level')
  await ask('PUT', '/admin/loggers/root', { level: 'LOUD' }, 'bad level')
  await ask('PUT', '/admin/loggers/root', { level: 'warn' })
  await ask('PUT', '/admin/loggers/root?scope=cluster', { level: 'INFO' })
  return exchanges
}
