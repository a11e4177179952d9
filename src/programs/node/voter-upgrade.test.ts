import assert from "node:assert/strict"
import { test } from "node:test"
import { Errors } from "../../core/protocol/errors.js"
import { apiVersions } from "../../core/protocol/messages/api-versions.js"
import { describeQuorum } from "../../core/protocol/messages/describe-quorum.js"
import { updateFeatures } from "../../core/protocol/messages/update-features.js"
import { type ClusterWorld, inClusterWorld } from "./fixtures/cluster-world.js"
import { diskOf, formatDisk } from "./fixtures/formatted-disk.js"

const ids = [1, 2, 3]
async function inStaticWorld(story: (t: ClusterWorld, settings: Record<string, string>) => Promise<void>) {
  await inClusterWorld(ids, async (t) => {
    for (const id of ids) await formatDisk(t.of(id).machine.env, id)
    const settings = { "controller.quorum.voters": t.voters(ids) }
    await t.startAll(settings)
    await story(t, settings)
  })
}

async function levelReturnedBy(t: ClusterWorld, id: number): Promise<number | undefined> {
  const { finalizedFeatures } = await t.ask(id, apiVersions, { clientSoftwareName: "a", clientSoftwareVersion: "1" })
  return finalizedFeatures.find(({ name }) => name === "kraft.version")?.maxVersionLevel
}

async function setLevel(t: ClusterWorld, id: number, maxVersionLevel: number, upgradeType = 1) {
  const featureUpdates = [{ feature: "kraft.version", maxVersionLevel, upgradeType, allowDowngrade: false }]
  return t.ask(id, updateFeatures, { timeoutMs: 5000, featureUpdates, validateOnly: false })
}

async function quorum(t: ClusterWorld, id: number) {
  const topics = [{ topicName: "__cluster_metadata", partitions: [{ partitionIndex: 0 }] }]
  return (await t.ask(id, describeQuorum, { topics })).topics[0]!.partitions[0]!
}

test("voters of the settings become voters identified by their disks while the cluster runs (KIP-853)", () =>
  inStaticWorld(async (t, settings) => {
    assert.equal(await levelReturnedBy(t, 1), undefined)
    const upgraded = await setLevel(t, 1, 1)
    assert.deepEqual([upgraded.errorCode, upgraded.errorMessage], [Errors.NONE, null])
    for (const id of ids)
      await t.until(`node ${id} knows`, async () => ((await levelReturnedBy(t, id)) === 1 ? true : undefined))
    const { leaderId, currentVoters } = await quorum(t, 1)
    assert.deepEqual(
      new Map(currentVoters.map(({ replicaId, replicaDirectoryId }) => [replicaId, replicaDirectoryId])),
      new Map(ids.map((id) => [id, diskOf(id)])),
    )
    assert.equal((await setLevel(t, 2, 1)).errorCode, Errors.NONE)
    const back = await setLevel(t, 2, 0, 3)
    assert.equal(back.errorCode, Errors.INVALID_UPDATE_VERSION)
    assert.match(back.errorMessage!, /cannot return to controller\.quorum\.voters/)
    // Votes are stored and counted by disk.
    t.crash(leaderId)
    const other = ids.find((id) => id !== leaderId)!
    const next = await t.until("another leads", async () => {
      const { leaderId: now } = await quorum(t, other)
      return now > 0 && now !== leaderId ? now : undefined
    })
    await t.start(leaderId, settings)
    assert.equal(await levelReturnedBy(t, leaderId), 1)
    t.crash(next)
    await t.until("the one that was away can lead, or its peer", async () => {
      const { leaderId: now } = await quorum(t, leaderId)
      return now > 0 && now !== next ? true : undefined
    })
  }))

test("without all voters the upgrade is refused with the missing ones, and changes nothing", () =>
  inStaticWorld(async (t) => {
    const { leaderId } = await quorum(t, 1)
    const missing = ids.find((id) => id !== leaderId)!
    t.crash(missing)
    await t.passTime(3000)
    const refused = await setLevel(t, leaderId, 1)
    assert.equal(refused.errorCode, Errors.INVALID_UPDATE_VERSION)
    assert.match(refused.errorMessage!, new RegExp(`Voter ${missing} is not running`))
    assert.equal(await levelReturnedBy(t, leaderId), undefined)
  }))

test("with configured voters a new disk votes when it has all committed metadata", () =>
  inStaticWorld(async (t, settings) => {
    const { leaderId } = await quorum(t, 1)
    const [replaced, other] = ids.filter((id) => id !== leaderId) as [number, number]
    t.crash(replaced, "power")
    await t.start(replaced, { ...settings, "log.dirs": "/new-disk" })
    await t.passTime(1000)
    // Two nodes remain, and the new disk is one of them.
    t.crash(leaderId)
    await t.until("another leads", async () => {
      const { leaderId: next } = await quorum(t, other)
      return next > 0 && next !== leaderId ? true : undefined
    })
  }))
