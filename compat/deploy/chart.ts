/** Installs and upgrades the Helm chart on a real API server, and runs the pods that it has stored. */
import assert from "node:assert/strict"
import type { ApiServer } from "./api-server.js"
import { checkAllowedHosts, checkSubchart, checkUnknownValues, checkUnseenSecrets } from "./chart-values.js"
import { withHosts } from "./hosts.js"
import { namespace, objects, preparePod, secretOf } from "./pods.js"
import { chart, install, settingsOf, withNamespace } from "./release.js"
import { rollingRestart, toolCommand } from "./rolling-restart.js"

export const installChart = (): Promise<string> =>
  withNamespace(async (server) => {
    const secrets = () => Promise.all(["admin", "ca", "tls"].map((name) => secretOf(server, `ottla-${name}`)))
    await server.helm("lint", "--strict", chart, "--set", "image=ottla,metrics.podMonitor=true")
    await checkUnseenSecrets(server)
    const { template } = await install(server, {})
    const first = await secrets()
    assert.deepEqual((await install(server, { replicas: 5 })).template, template, "more brokers restart no pod")
    const changed = await install(server, {
      replicas: 5,
      settings: { "log.retention.ms": 604_800_000, "config.providers": "env" },
    })
    assert.notDeepEqual(changed.template, template, "a changed setting restarts the pods")
    const files = JSON.stringify(await server.call("GET", `${objects}/configmaps/ottla`))
    assert.match(files, /retention.ms=604800000\\n/)
    assert.deepEqual(files.match(/config.providers=[\w,]+/g), ["config.providers=chart,env"])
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
    await install(server, { replicas: 1, controllers: 1 })
    assert.doesNotMatch(await settingsOf(server), /replication.factor|min.insync/, "the topics can grow with the pods")
    await checkBalancer(server)
    await checkUnknownValues(server)
    await checkSubchart(server)
    await checkAllowedHosts(server)
    return "accepted with restricted pod security; 3 secrets equal after 2 upgrades and a reinstall, and none from helm template; the balancer is on only for a new release; unknown values are named, also in a subchart; allowed hosts are added"
  })

/** Expects a release with three brokers and one controller. */
async function checkBalancer(server: ApiServer): Promise<void> {
  async function afterUpgrade(value?: boolean): Promise<string | undefined> {
    await install(server, { controllers: 1, settings: { "ottla.balancer.enable": value } })
    return (await settingsOf(server)).match(/(?<=^ottla.balancer.enable=).*/gm)?.join()
  }
  assert.deepEqual([await afterUpgrade(), await afterUpgrade(false), await afterUpgrade()], ["true", "false", "true"])
  // The ConfigMap of an older chart has no annotation.
  const path = `${objects}/configmaps/ottla`
  const files = await server.call<{ metadata: { annotations: Record<string, string> } }>("GET", path)
  delete files.metadata.annotations["ottla/balancer"]
  await server.call("PUT", path, files)
  assert.deepEqual(
    [await afterUpgrade(), await afterUpgrade(true), await afterUpgrade()],
    [undefined, "true", undefined],
  )
}

/** The example of docs/operate/kubernetes.md. */
const outside = {
  settings: {
    listeners: "OUTSIDE://:9095",
    "advertised.listeners": "OUTSIDE://$(POD_NAME).kafka.example.com:9095",
    "listener.security.protocol.map": "OUTSIDE:SASL_SSL",
  },
  security: { certificateHosts: ["*.kafka.example.com"] },
}

/** The defaults with a listener for outside clients, or every other option that changes how the nodes start. */
export const runChart = (isDefault: boolean): Promise<string> =>
  withNamespace(async (server) => {
    const options = {
      replicas: 4,
      security: { enabled: false },
      http: { enabled: true },
      racks: { nodeLabel: "" },
      settings: { "ottla.http.allowed.hosts": "*.kafka.example.com" },
    }
    const { replicas, serviceName, template } = await install(server, isDefault ? outside : options)
    const [domain, service] = [`${serviceName}.${namespace}.svc.cluster.local`, `ottla.${namespace}`]
    const names = Array.from({ length: replicas }, (_, at) => [
      `ottla-${at}`,
      `ottla-${at}.${domain}`,
      `ottla-${at}.kafka.example.com`,
      domain,
      service,
    ])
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
        if (!isDefault) {
          assert.match(await client!.run(["wget", "-O-", "http://ottla-0.kafka.example.com:8082/topics"]), /load/)
          return assert.match(await get("8082/topics"), /load/)
        }
        await assert.rejects(get("8082/topics"), /Connection refused/)
        const fromOutside = { ...access, bootstrap: "ottla-0.kafka.example.com:9095" }
        const addresses = await client!.run(toolCommand(fromOutside, "broker-api-versions"))
        for (const { name } of hosts) assert.match(addresses, new RegExp(`^${name}.kafka.example.com:9095 `, "m"))
        const sent = await client!.run(toolCommand(fromOutside, "verifiable-producer --topic load --max-messages 30"))
        assert.equal(sent.match(/producer_send_success/g)?.length, 30)
        const wrong = toolCommand({ ...access, properties: login("wrong") }, "topics --list")
        await assert.rejects(client!.run(wrong), /login|authentication/i)
        await nodes[2]!.stop()
        const hook = template.spec.containers[0].lifecycle.preStop.exec.command
        await assert.rejects(hosts[0]!.run([...hook.slice(0, -1), "3"]), "a pod stops while a replica is missing")
      })
    })
  })
