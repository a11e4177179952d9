/** Tries the upgrades that the Helm chart refuses, and the ways on that its messages name. */
import assert from "node:assert/strict"
import { namespace, objects } from "./pods.js"
import { install, setReady, settingsOf, statefulSet, withNamespace } from "./release.js"

export const refuseUpgrades = (): Promise<string> =>
  withNamespace(async (server) => {
    let refusals = 0
    const state = () => Promise.all([settingsOf(server), server.helm("history", "ottla", "-n", namespace)])
    const upgrade = (values: object) => install(server, values, "--reuse-values")
    async function isRefused(values: object, message: RegExp): Promise<void> {
      const before = await state()
      await assert.rejects(upgrade({ ...values, settings: { "num.partitions": 7 } }), message)
      assert.deepEqual(await state(), before, "a refused upgrade has changed the release")
      refusals++
    }
    await install(server, { storage: { size: "1.5Gi" } })
    await isRefused({ replicas: 1 }, /set controllers=3/)
    await isRefused({ security: { enabled: false } }, /set security.enabled=true/)
    await isRefused({ storage: { className: "fast" } }, /set storage.className=""/)
    await isRefused({ storage: { size: "100Gi" } }, /storage.size=1536Mi .* delete statefulset ottla --cascade=orphan/)

    await setReady(server, "ottla-0", false)
    await server.call("DELETE", `${objects}/pods/ottla-1`)
    await isRefused({ image: "ottla:2" }, /not ready: ottla-0, ottla-1\. .* --set forceRevision=2/)
    await upgrade({ image: "ottla:2", forceRevision: 2 })
    await isRefused({ image: "ottla:3" }, /not ready: ottla-0\. .* --set forceRevision=3/)

    // Without a garbage collector, the pods remain as with --cascade=orphan.
    await server.call("DELETE", statefulSet)
    await isRefused({ storage: { size: "100Gi" } }, /not ready: ottla-0\./)
    await setReady(server, "ottla-0", true)
    await isRefused({ storage: { size: "100Gi" }, controllers: 1 }, /set controllers=3/)
    assert.match(JSON.stringify(await upgrade({ storage: { size: "100Gi" } })), /"storage":"100Gi"/)

    await upgrade({ replicas: 0 })
    await server.call("DELETE", `${objects}/pods`)
    await upgrade({ replicas: 3 })
    return `${refusals} upgrades refused without a change; 1 forced; larger volumes; a stopped cluster starts`
  })
