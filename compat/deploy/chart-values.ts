/** Checks how the Helm chart reads its values: unknown ones, those of a parent chart, Secrets and allowed hosts. */
import assert from "node:assert/strict"
import { cpSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { lastRelease } from "../../verify/promises/releases.js"
import { temporaryDirectory } from "../work.js"
import type { ApiServer } from "./api-server.js"
import { namespace } from "./pods.js"
import { chart, releasedChart } from "./release.js"

const security = { adminSecret: "own-admin", tlsSecret: "own-tls" }

const render = (server: ApiServer, values: object, ...flags: string[]): Promise<string> =>
  server.helm(
    "template",
    "ottla",
    chart,
    "--set-json",
    JSON.stringify({ image: "ottla", security, ...values }),
    ...flags,
  )

/** The chart generates no Secrets where it cannot see the present ones. */
export async function checkUnseenSecrets(server: ApiServer): Promise<void> {
  for (const some of [{}, { adminSecret: "own-admin" }, { tlsSecret: "own-tls" }])
    await assert.rejects(render(server, { security: some }), /cannot read the cluster.* security.adminSecret/)
  for (const values of [{}, { security: { enabled: false } }])
    assert.doesNotMatch(await render(server, values), /kind: Secret/)
  assert.match(await render(server, { security: {} }, "--dry-run=server", "-n", "not-yet-created"), /kind: Secret/)
}

export async function checkUnknownValues(server: ApiServer): Promise<void> {
  const released = join(await releasedChart(lastRelease), "values.yaml")
  const free = { podAnnotations: { a: "b" }, settings: { "num.partitions": 2 } }
  assert.doesNotMatch(await render(server, free, "-f", released), /unknown-values/)
  const values = "image=ottla,replicaCount=5,persistence.size=500Gi,storage.class=fast"
  const output = await server.helm("install", "other", chart, "--dry-run=server", "--set", values)
  assert.equal(output.match(/WARNING: .* no effect: (.*?)\. /)?.[1], "persistence, replicaCount, storage.class")
}

export async function checkSubchart(server: ApiServer): Promise<void> {
  const parent = temporaryDirectory("parent")
  const dependencies = [{ name: "ottla", version: "*", alias: "kafka", condition: "kafka.enabled" }]
  const values = { global: { a: 1 }, own: 1, kafka: { enabled: true, image: "ottla", replicas: "4", replicaCount: 5 } }
  writeFileSync(
    join(parent, "Chart.yaml"),
    JSON.stringify({ apiVersion: "v2", name: "shop", version: "1.0.0", dependencies }),
  )
  writeFileSync(join(parent, "values.yaml"), JSON.stringify(values))
  cpSync(chart, join(parent, "charts/ottla"), { recursive: true })
  const upgrade = (...flags: string[]) => server.helm("upgrade", "--install", "shop", parent, "-n", namespace, ...flags)
  await upgrade()
  const manifest = await server.helm("get", "manifest", "shop", "-n", namespace)
  assert.equal(manifest.match(/unknown-values: "(.*)"/)?.[1], "replicaCount")
  await assert.rejects(upgrade("--set", "kafka.replicas=3"), /3 of 4 brokers.* --set kafka.forceRevision=2/)
  await upgrade("--set", "kafka.replicas=3,kafka.forceRevision=2")
}

export async function checkAllowedHosts(server: ApiServer): Promise<void> {
  async function allowed(hosts: unknown, enabled = true): Promise<string | undefined> {
    const text = await render(server, { http: { enabled }, settings: { "ottla.http.allowed.hosts": hosts } })
    return text.match(/(?<=ottla.http.allowed.hosts=).*/g)?.at(-1)
  }
  const own = await allowed(undefined)
  assert.equal(await allowed("a.example.com,\n*.example.org\n"), `${own},a.example.com,*.example.org`)
  assert.equal(await allowed("a.example.com", false), "a.example.com")
  assert.equal(await allowed(""), "", "an empty list allows every name")
  await assert.rejects(allowed(["a.example.com"]), /must be text/)
}
