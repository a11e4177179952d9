/** Installs and upgrades the Helm chart on a real API server, and runs the pods that it has stored. */
import assert from "node:assert/strict"
import { join } from "node:path"
import { repository } from "../work.js"
import { type ApiServer, withApiServer } from "./api-server.js"
import { withHosts } from "./hosts.js"
import { namespace, objects, type PodSpec, preparePod, secretOf } from "./pods.js"
import { rollingRestart, toolCommand } from "./rolling-restart.js"

interface Nodes {
  readonly replicas: number
  readonly serviceName: string
  readonly template: { readonly spec: PodSpec }
}

const chart = join(repository, "deploy/helm/ottla")

const withNamespace = (use: (server: ApiServer) => Promise<string>): Promise<string> =>
  withApiServer(async (server) => {
    const labels = { "pod-security.kubernetes.io/enforce": "restricted" }
    await server.call("POST", "/api/v1/namespaces", { metadata: { name: namespace, labels } })
    return use(server)
  })

/** Installs or upgrades the release, and returns its StatefulSet. */
async function install(server: ApiServer, values: object): Promise<Nodes> {
  const json = JSON.stringify({ image: "ottla", ...values })
  await server.helm("upgrade", "--install", "ottla", chart, "-n", namespace, "--set-json", json)
  return (await server.call<{ spec: Nodes }>("GET", `/apis/apps/v1/namespaces/${namespace}/statefulsets/ottla`)).spec
}

export const installChart = (): Promise<string> =>
  withNamespace(async (server) => {
    const secrets = () => Promise.all(["admin", "ca", "tls"].map((name) => secretOf(server, `ottla-${name}`)))
    await server.helm("lint", "--strict", chart, "--set", "image=ottla,metrics.podMonitor=true")
    const { template } = await install(server, {})
    const first = await secrets()
    const volumes = [...template.spec.volumes, { name: "data", persistentVolumeClaim: { claimName: "data" } }]
    await server.call("POST", `${objects}/pods?dryRun=All`, {
      metadata: { name: "pod" },
      spec: { ...template.spec, volumes },
    })
    assert.deepEqual((await install(server, { replicas: 5 })).template, template, "more brokers restart no pod")
    const changed = await install(server, { settings: { "log.retention.ms": 604_800_000, "config.providers": "env" } })
    assert.notDeepEqual(changed.template, template, "a changed setting restarts the pods")
    const files = JSON.stringify(await server.call("GET", `${objects}/configmaps/ottla`))
    assert.match(files, /retention.ms=604800000\\n/)
    assert.deepEqual(files.match(/config.providers=[\w,]+/g), ["config.providers=chart,env"])
    for (const values of [{ replicas: 1 }, { security: { enabled: false } }])
      await assert.rejects(install(server, values), /an upgrade cannot change/)
    await server.helm("uninstall", "ottla", "-n", namespace)
    await install(server, {})
    assert.deepEqual(await secrets(), first, "the secrets have changed")
    await server.call("DELETE", `${objects}/secrets/ottla-tls`)
    await install(server, {})
    const renewed = await secretOf(server, "ottla-tls")
    assert.equal(renewed["ca.crt"], first[2]!["ca.crt"])
    assert.notDeepEqual(renewed, first[2])
    const own = { security: { adminSecret: "own-admin", tlsSecret: "own-tls" }, env: [{ name: "A", value: "b" }] }
    assert.match(JSON.stringify(await install(server, own)), /own-tls.*own-admin/)
    await server.helm("uninstall", "ottla", "-n", namespace)
    for (const [values, copies] of [
      [{ replicas: 1 }, /factor=1\\nmin.insync.replicas=1\\n/],
      [{ replicas: 3, controllers: 1 }, /factor=3\\nmin.insync.replicas=2\\n/],
    ] as const) {
      await install(server, values)
      const settings = JSON.stringify(await server.call("GET", `${objects}/configmaps/ottla`))
      assert.match(settings, copies, "the number of replicas follows the brokers")
    }
    return "accepted with restricted pod security; 3 secrets equal after 2 upgrades and a reinstall; 2 unsafe upgrades refused"
  })

/** The defaults, or every option that changes how the nodes start. */
export const runChart = (isDefault: boolean): Promise<string> =>
  withNamespace(async (server) => {
    const options = { replicas: 4, security: { enabled: false }, http: { enabled: true }, racks: { nodeLabel: "" } }
    const { replicas, serviceName, template } = await install(server, isDefault ? {} : options)
    const [domain, service] = [`${serviceName}.${namespace}.svc.cluster.local`, `ottla.${namespace}`]
    const names = Array.from({ length: replicas }, (_, at) => [`ottla-${at}`, `ottla-${at}.${domain}`, domain, service])
    return withHosts([["client"], ...names], async ([client, ...hosts]) => {
      const services = await Promise.all(
        hosts.map(async (host, at) => {
          const metadata = { name: `machine-${at}`, labels: { "topology.kubernetes.io/zone": `zone-${at}` } }
          await server.call("POST", "/api/v1/nodes", { metadata })
          return preparePod(server, template.spec, host, metadata.name)
        }),
      )
      const login = (password: string | undefined): string =>
        `security.protocol=SASL_SSL\nssl.truststore.location=/ca.crt\nsasl.mechanism=SCRAM-SHA-512\nsasl.username=admin\nsasl.password=${password}`
      if (isDefault) client!.write("/ca.crt", (await secretOf(server, "ottla-tls"))["ca.crt"]!)
      const properties = isDefault ? login((await secretOf(server, "ottla-admin")).password) : ""
      const access = { host: client!, bootstrap: `${service}:9092`, properties }
      const get = (rest: string): Promise<string> => client!.run(["wget", "-O-", `http://${service}:${rest}`])
      return rollingRestart(services, access, async (nodes) => {
        assert.match(await get("9404/metrics"), /^ottla_under_replicated_partitions\S* 0/m)
        const inPod = "ottla cluster brokers -o json --command-config /mnt/shared/config/client.properties"
        const brokers: { rack: string | null }[] = JSON.parse(await hosts[0]!.run(inPod.split(" ")))
        assert.deepEqual(
          brokers.map(({ rack }) => rack),
          hosts.map((_, at) => (isDefault ? `zone-${at}` : null)),
        )
        if (!isDefault) return assert.match(await get("8082/topics"), /load/)
        await assert.rejects(get("8082/topics"), /Connection refused/)
        const wrong = toolCommand({ ...access, properties: login("wrong") }, "topics --list")
        await assert.rejects(client!.run(wrong), /login|authentication/i)
        await nodes[2]!.stop()
        const hook = template.spec.containers[0].lifecycle.preStop.exec.command
        await assert.rejects(hosts[0]!.run([...hook.slice(0, -1), "3"]), "a pod stops while a replica is missing")
      })
    })
  })
