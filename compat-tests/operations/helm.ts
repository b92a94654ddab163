import { fileURLToPath } from 'node:url'
import { parseAllDocuments } from 'yaml'
import { Command, type Finished } from '../runner/command.ts'
import { helm as helmProgram } from '../runner/toolchains.ts'

export const deployFolder = fileURLToPath(new URL('../../deploy', import.meta.url))
export const RELEASE = 'shop'
export const NAMESPACE = 'data'

type Labels = Record<string, string>

export interface Probe {
  readonly httpGet: { readonly path: string; readonly port: string }
  readonly periodSeconds: number
  readonly timeoutSeconds: number
  readonly failureThreshold: number
}

export interface Container {
  readonly image: string
  readonly command: readonly string[]
  readonly args: readonly string[]
  readonly env: readonly {
    readonly name: string
    readonly value?: string
    readonly valueFrom?: { readonly fieldRef: { readonly fieldPath: string } }
  }[]
  readonly ports: readonly { readonly name: string; readonly containerPort: number }[]
  readonly volumeMounts: readonly { readonly name: string; readonly mountPath: string }[]
  readonly startupProbe: Probe
  readonly livenessProbe: Probe
  readonly readinessProbe: Probe
  readonly lifecycle?: { readonly preStop: { readonly exec: { readonly command: string[] } } }
}

export interface PodSpec {
  readonly initContainers?: readonly [{ readonly command: readonly string[] }]
  readonly containers: readonly [Container]
  readonly terminationGracePeriodSeconds: number
  readonly volumes: readonly {
    readonly name: string
    readonly configMap?: { readonly name: string }
    readonly secret?: { readonly secretName: string }
  }[]
}

/** The parts of the resources that the checks look at. */
interface Kinds {
  ConfigMap: { data: Labels }
  Service: {
    spec: {
      clusterIP?: string
      publishNotReadyAddresses?: boolean
      selector: Labels
      ports: { name: string; targetPort: string }[]
    }
  }
  StatefulSet: {
    spec: {
      replicas: number
      serviceName: string
      podManagementPolicy: string
      selector: { matchLabels: Labels }
      template: { metadata: { labels: Labels }; spec: PodSpec }
    }
  }
  PodDisruptionBudget: { spec: { selector: { matchLabels: Labels } } }
  ServiceMonitor: {
    spec: {
      selector: { matchLabels: Labels }
      endpoints: [{ port: string; path: string; relabelings: { replacement?: string }[] }]
    }
  }
  PrometheusRule: { spec: object }
}

interface Resource {
  readonly kind: string
  readonly metadata: { readonly name: string; readonly labels: Labels }
}

/** What `helm template` has printed. */
export class Manifests {
  readonly text: string
  readonly resources: readonly Resource[]

  constructor(text: string) {
    this.text = text
    this.resources = parseAllDocuments(text).map((document) => {
      if (document.errors[0] !== undefined) throw document.errors[0]
      return document.toJS()
    })
  }

  all<Kind extends keyof Kinds>(kind: Kind): (Resource & Kinds[Kind])[] {
    return this.resources.filter((each): each is Resource & Kinds[Kind] => each.kind === kind)
  }

  one<Kind extends keyof Kinds>(kind: Kind): Resource & Kinds[Kind] {
    const [only, ...more] = this.all(kind)
    if (only === undefined || more.length > 0) throw new Error(`there is not exactly one ${kind}`)
    return only
  }
}

/** Runs helm on the chart, without a cluster that it could contact. */
export function helm(words: readonly string[], values: object): Promise<Finished> {
  const chart = [`${deployFolder}/helm/ottla`, `--namespace=${NAMESPACE}`, '--values=-']
  const input = JSON.stringify({ image: { repository: 'example.test/ottla' }, ...values })
  const environment = {
    KUBECONFIG: '/dev/null',
    KUBERNETES_SERVICE_HOST: '',
    HELM_KUBEAPISERVER: '',
  }
  return new Command(helmProgram(), [...words, ...chart], { input, environment }).finish()
}

export async function render(values: object): Promise<Manifests> {
  const { code, stdout, stderr } = await helm(['template', RELEASE], values)
  if (code !== 0) throw new Error(stderr)
  return new Manifests(stdout.toString())
}
