/** Tries the upgrades that the Helm chart refuses, and the ways on that its messages name. */
import assert from "node:assert/strict"
import { lastRelease } from "../../verify/promises/releases.js"
import type { ApiServer } from "./api-server.js"
import { namespace, objects } from "./pods.js"
import { install, installFrom, releasedChart, setReady, settingsOf, statefulSet, withNamespace } from "./release.js"

type IsRefused = (values: object, message: RegExp, ...flags: string[]) => Promise<void>

export const refuseUpgrades = (): Promise<string> =>
  withNamespace(async (server) => {
    let refusals = 0
    const state = () => Promise.all([settingsOf(server), server.helm("history", "ottla", "-n", namespace)])
    const isRefused: IsRefused = async (values, message, ...flags) => {
      const before = await state()
      await assert.rejects(install(server, values, ...flags), message, `no refusal with ${message}`)
      assert.deepEqual(await state(), before, "a refused upgrade has changed the release")
      refusals++
    }
    await checkFixedValuesAndPods(server, isRefused)
    const released = await releasedChart(lastRelease)
    await checkRetention(server, isRefused, released)
    await checkBrokers(server, isRefused, released)
    return `${refusals} upgrades refused without a change, also from the last release; forced upgrades; larger volumes; a stopped cluster starts`
  })

async function uninstall(server: ApiServer): Promise<void> {
  await server.helm("uninstall", "ottla", "-n", namespace)
  await server.call("DELETE", `${objects}/pods`)
}

async function checkFixedValuesAndPods(server: ApiServer, isRefused: IsRefused): Promise<void> {
  const upgrade = (values: object) => install(server, values, "--reuse-values")
  const isChangeRefused = (values: object, message: RegExp) =>
    isRefused({ ...values, settings: { "num.partitions": 7 } }, message, "--reuse-values")
  await install(server, { storage: { size: "1.5Gi" } })
  await isChangeRefused({ replicas: 1 }, /set controllers=3/)
  await isChangeRefused({ security: { enabled: false } }, /set security.enabled=true/)
  await isChangeRefused({ storage: { className: "fast" } }, /set storage.className=""/)
  await isChangeRefused(
    { storage: { size: "100Gi" } },
    /storage.size=1536Mi .* delete statefulset ottla --cascade=orphan/,
  )

  await setReady(server, "ottla-0", false)
  await server.call("DELETE", `${objects}/pods/ottla-1`)
  await isChangeRefused({ image: "ottla:2" }, /not ready: ottla-0, ottla-1\. .* --set forceRevision=2/)
  await upgrade({ image: "ottla:2", forceRevision: 2 })
  await isChangeRefused({ image: "ottla:3" }, /not ready: ottla-0\. .* --set forceRevision=3/)

  // Without a garbage collector, the pods remain as with --cascade=orphan.
  await server.call("DELETE", statefulSet)
  await isChangeRefused({ storage: { size: "100Gi" } }, /not ready: ottla-0\./)
  await setReady(server, "ottla-0", true)
  await isChangeRefused({ storage: { size: "100Gi" }, controllers: 1 }, /set controllers=3/)
  assert.match(JSON.stringify(await upgrade({ storage: { size: "100Gi" } })), /"storage":"100Gi"/)

  await upgrade({ replicas: 0 })
  await server.call("DELETE", `${objects}/pods`)
  await upgrade({ replicas: 3 })
  await uninstall(server)
}

async function checkRetention(server: ApiServer, isRefused: IsRefused, released: string): Promise<void> {
  const settings = { "log.retention.hours": 8760, "log.cleanup.policy": "compact" }
  const env = [{ name: "KAFKA_OFFSETS_RETENTION_MINUTES", value: "99999" }]
  await installFrom(released, server, { env, settings: { ...settings, "log.retention.check.interval.ms": 1000 } })
  const all = /settings: KAFKA_OFFSETS_RETENTION_MINUTES in env, log.cleanup.policy=compact, log.retention.hours=8760\./
  await isRefused({ image: "ottla:2" }, all)
  await isRefused({ replicas: 0 }, all)
  for (const nothing of [null, ""])
    await isRefused({ env, settings: { ...settings, "log.retention.hours": nothing } }, /: log.retention.hours=8760\./)
  await server.call("DELETE", statefulSet)
  await isRefused({}, all)
  await install(server, { image: "ottla:2" }, "--reuse-values")
  await install(server, { env, settings: { ...settings, "log.retention.hours": 24 } })
  await isRefused({ env }, /log.retention.hours=24\. .* --set forceRevision=4/)
  await install(server, { forceRevision: 4 })
  assert.doesNotMatch(await settingsOf(server), /retention/)
  await uninstall(server)
}

async function checkBrokers(server: ApiServer, isRefused: IsRefused, released: string): Promise<void> {
  await installFrom(released, server, { replicas: 6 })
  const claims = `${objects}/persistentvolumeclaims`
  const spec = { accessModes: ["ReadWriteOnce"], resources: { requests: { storage: "20Gi" } } }
  // Broker 3 has lost its volume, and the last claim belongs to the release ottla-2.
  const names = [0, 1, 2, 4, 5, "2-8"].map((end) => `data-ottla-${end}`)
  for (const name of names) await server.call("POST", claims, { metadata: { name }, spec })
  await isRefused({ image: "ottla:2" }, /3 of 6 brokers would remain.* replicas=6.* --set forceRevision=2/)
  await isRefused({ replicas: null }, /1 of 6 brokers/)
  await setReady(server, "ottla-0", false)
  await isRefused({}, /3 of 6 brokers.* not ready: ottla-0\./)
  await setReady(server, "ottla-0", true)

  const byClaims = /3 of 6 brokers with volume claims/
  await installFrom(released, server, { replicas: 0 })
  await isRefused({}, byClaims)
  await server.call("DELETE", statefulSet)
  await isRefused({}, byClaims)
  await uninstall(server)
  await assert.rejects(install(server, {}), byClaims)

  await install(server, { replicas: 6 })
  await install(server, { replicas: 5, forceRevision: 2 })
  await isRefused({ replicas: 4 }, /4 of 5 brokers.* --set forceRevision=3/, "--reuse-values")
  await install(server, { image: "ottla:2", brokersPerPod: 3 }, "--reuse-values")
  assert.match(await settingsOf(server), /ottla.node.brokers=3/)
  await isRefused({ replicas: 5 }, /1 of 3 brokers of each pod.* brokersPerPod=3.* --set forceRevision=4/)
  await uninstall(server)
  // No controller runs that would remove the finalizers of the claims.
  for (const name of names) await server.call("PUT", `${claims}/${name}`, { metadata: { name, finalizers: [] }, spec })
  await server.call("DELETE", claims)
}
