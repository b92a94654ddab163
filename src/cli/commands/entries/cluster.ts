import { NODE_ACTIONS } from '../../../launch/node-actions.ts'
import { optionRows } from '../../help.ts'
import { besidesServe, clusterOptions } from '../../options.ts'
import { parseCluster } from '../../parse-serve.ts'
import type { BrokerCommand } from '../broker-command.ts'

export const command: BrokerCommand = {
  options: { '': clusterOptions },
  help: [
    {
      heading: 'Usage',
      usage: [
        'ottla cluster [OPTIONS]',
        'ottla cluster status [--data-dir DIR] [-o json]',
        `ottla cluster ${NODE_ACTIONS.join('|')} NODE [OPTIONS]`,
      ],
    },
    {
      text: 'The nodes are numbered from 0. Each one is a separate process, and both broker and controller. Each writes its log to its directory. With --compose, the nodes have the ids and roles of the file.',
    },
    {
      text: 'status says whether the cluster is healthy, degraded or unavailable, and why. It exits with 1 if it is unavailable: it has no controller, or a partition has no leader.',
    },
    {
      text: 'ottla cluster info, rebalance and drain work with any cluster.',
    },
    {
      heading: 'Options',
      text: 'The options of ottla serve, except --joinable, --join and --voter, and these.',
    },
    { rows: optionRows(besidesServe(clusterOptions)) },
    {
      heading: 'Actions, from another terminal or within ottla run',
      rows: [
        ['kill NODE', 'end the node at once, like a crash'],
        ['stop NODE', 'stop the node cleanly: it hands over its partitions first'],
        ['pause NODE, resume NODE', 'suspend and continue the node'],
        [
          'restart NODE',
          'stop the node cleanly if it is running, and start it, as in a rolling upgrade',
        ],
        [
          'isolate NODE, heal NODE',
          'disconnect the node from clients and other nodes, and reconnect it',
        ],
      ],
    },
  ],
  async run(args) {
    const parsed = parseCluster(args)
    if (parsed.name !== 'cluster') return (await import('../control-cluster.ts')).control(parsed)
    if (parsed.flags.detach) await (await import('../detach.ts')).detach(parsed.flags)
    return (await import('../cluster.ts')).cluster(parsed.flags)
  },
}
