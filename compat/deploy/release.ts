/** Installs and upgrades the Helm chart on an API server, and stores the pods that Kubernetes would create. */
import { join } from "node:path"
import { findCommit } from "../../verify/promises/commits.js"
import { repository, runOk, temporaryDirectory } from "../work.js"
import { type ApiServer, withApiServer } from "./api-server.js"
import { namespace, objects, type PodSpec } from "./pods.js"

export interface Nodes {
  readonly replicas: number
  readonly serviceName: string
  readonly template: { readonly spec: PodSpec }
}

export const chart = join(repository, "deploy/helm/ottla")
export const statefulSet = `/apis/apps/v1/namespaces/${namespace}/statefulsets/ottla`

export const withNamespace = (use: (server: ApiServer) => Promise<string>): Promise<string> =>
  withApiServer(async (server) => {
    const labels = { "pod-security.kubernetes.io/enforce": "restricted" }
    await server.call("POST", "/api/v1/namespaces", { metadata: { name: namespace, labels } })
    return use(server)
  })

export async function setReady(server: ApiServer, pod: string, isReady: boolean): Promise<void> {
  const status = { conditions: [{ type: "Ready", status: isReady ? "True" : "False" }] }
  await server.call("PUT", `${objects}/pods/${pod}/status`, { metadata: { name: pod }, status })
}

/** Installs or upgrades the release, and returns its StatefulSet. Its missing pods are created, and are ready. */
export const install = (server: ApiServer, values: object, ...flags: string[]): Promise<Nodes> =>
  installFrom(chart, server, values, ...flags)

/** Like `install`, with the chart in `folder`. */
export async function installFrom(
  folder: string,
  server: ApiServer,
  values: object,
  ...flags: string[]
): Promise<Nodes> {
  const json = JSON.stringify({ image: "ottla", ...values })
  await server.helm("upgrade", "--install", "ottla", folder, "-n", namespace, "--set-json", json, ...flags)
  const nodes = (await server.call<{ spec: Nodes }>("GET", statefulSet)).spec
  const { items } = await server.call<{ items: { metadata: { name: string } }[] }>("GET", `${objects}/pods`)
  const { spec } = nodes.template
  const volumes = [...spec.volumes, { name: "data", persistentVolumeClaim: { claimName: "data" } }]
  for (let at = 0; at < nodes.replicas; at++) {
    const name = `ottla-${at}`
    if (items.some(({ metadata }) => metadata.name === name)) continue
    await server.call("POST", `${objects}/pods`, { metadata: { name }, spec: { ...spec, volumes } })
    await setReady(server, name, true)
  }
  return nodes
}

export const settingsOf = async (server: ApiServer): Promise<string> =>
  (await server.call<{ data: Record<string, string> }>("GET", `${objects}/configmaps/ottla`)).data["server.properties"]!

/** Unpacks the chart of a released commit, and returns its folder. */
export async function releasedChart(release: string): Promise<string> {
  const commit = await findCommit(repository, release)
  const folder = temporaryDirectory("chart")
  const archive = join(folder, "chart.tar")
  await runOk("git", ["archive", "-o", archive, `${commit}:deploy/helm`], { cwd: repository })
  await runOk("tar", ["-xf", archive, "-C", folder])
  return join(folder, "ottla")
}
