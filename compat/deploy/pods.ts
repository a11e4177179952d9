/** Does the work of a kubelet for a pod of the chart: its volumes, variables, init containers, probes and hook. */
import type { ApiServer } from "./api-server.js"
import type { Host, Variables } from "./hosts.js"
import type { Service } from "./rolling-restart.js"

type Probe = { readonly httpGet: { readonly path: string; readonly port: number } }

interface Container {
  readonly command: readonly string[]
  readonly env: readonly { name: string; value?: string; valueFrom?: { fieldRef: { fieldPath: string } } }[]
  readonly volumeMounts: readonly { name: string; mountPath: string }[]
  readonly livenessProbe: Probe
  readonly readinessProbe: Probe
  readonly lifecycle: { preStop: { exec: { command: readonly string[] } } }
}

export interface PodSpec {
  readonly serviceAccountName: string
  readonly initContainers?: readonly Container[]
  readonly containers: readonly [Container]
  readonly volumes: readonly {
    name: string
    configMap?: { name: string }
    secret?: { secretName: string }
    projected?: object
  }[]
}

export const namespace = "events"
export const objects = `/api/v1/namespaces/${namespace}`

export async function secretOf(server: ApiServer, name: string): Promise<Variables> {
  const { data } = await server.call<{ data: Variables }>("GET", `${objects}/secrets/${name}`)
  return Object.fromEntries(Object.entries(data).map(([key, value]) => [key, atob(value)]))
}

/** Undefined: the volume is empty and can be written. */
async function filesOf(server: ApiServer, pod: PodSpec, volume: string): Promise<Variables | undefined> {
  const { secret, configMap, projected } = pod.volumes.find(({ name }) => name === volume) ?? {}
  if (secret) return secretOf(server, secret.secretName)
  if (configMap) return (await server.call<{ data: Variables }>("GET", `${objects}/configmaps/${configMap.name}`)).data
  if (!projected) return undefined
  const path = `${objects}/serviceaccounts/${pod.serviceAccountName}/token`
  const { status } = await server.call<{ status: { token: string } }>("POST", path, { spec: {} })
  return { token: status.token, "ca.crt": server.ca }
}

export async function preparePod(server: ApiServer, pod: PodSpec, host: Host, machine: string): Promise<Service> {
  const fields: Variables = { "metadata.name": host.name, "spec.nodeName": machine }
  async function prepare({ env, volumeMounts }: Container): Promise<Variables> {
    for (const { name, mountPath } of volumeMounts) {
      const files = await filesOf(server, pod, name)
      if (files === undefined) host.addVolume(mountPath)
      else for (const [file, content] of Object.entries(files)) host.write(`${mountPath}/${file}`, content)
    }
    const variables: Record<string, string> = {
      KUBERNETES_SERVICE_HOST: "127.0.0.1",
      KUBERNETES_SERVICE_PORT: String(server.port),
    }
    for (const { name, value, valueFrom } of env)
      variables[name] =
        value?.replace(/\$\((\w+)\)/g, (_, other) => variables[other]!) ?? fields[valueFrom!.fieldRef.fieldPath]!
    return variables
  }
  for (const container of pod.initContainers ?? []) await host.run(container.command, await prepare(container), [])
  const [{ command, livenessProbe, readinessProbe, lifecycle }] = pod.containers
  host.variables = await prepare(pod.containers[0])
  const urls = [livenessProbe, readinessProbe].map(
    ({ httpGet }) => `http://${host.address}:${httpGet.port}${httpGet.path}`,
  )
  return {
    host,
    command,
    probe: () => host.run(["wget", "-qO-", ...urls]),
    beforeStop: () => host.run(lifecycle.preStop.exec.command),
  }
}
