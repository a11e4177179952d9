import assert from "node:assert/strict"
import { test } from "node:test"
import { zeroUuid } from "../../core/base/ids.js"
import { MalformedError } from "../../core/base/reader.js"
import { buildBatch } from "../../core/protocol/record-batch.js"
import { inLogWorld, type LogWorld } from "../storage/fixtures/log-world.js"
import { MetadataLogError, metadataTopic, RaftLog } from "./raft-log.js"
import { encodeSnapshot } from "./snapshot-file.js"
import { votersControlRecord } from "./voter-history.js"
import { supportedKRaftVersions, type VoterSet } from "./voter-set.js"

const open = (t: LogWorld): Promise<RaftLog> => RaftLog.open(t.node.env, t.manager.directories[0]!)

const withRaftLog = (scenario: (log: RaftLog, t: LogWorld) => Promise<void>): Promise<void> =>
  inLogWorld(async (t) => scenario(await open(t), t), { manager: { foreignTopics: new Set([metadataTopic]) } })

const value = Buffer.from("v")
const voter = { id: 1, directoryId: zeroUuid, endpoints: [], ...supportedKRaftVersions }
const voterTwice = votersControlRecord({ voters: [voter, voter] } as unknown as VoterSet)

test("a leader's record that names a voter twice is refused before it is appended", () =>
  withRaftLog(async (log) => {
    const batch = buildBatch({ records: [voterTwice], timestamp: 0, leaderEpoch: 1, isControl: true })
    assert.throws(() => log.appendAsFollower(batch, 1, 0), MalformedError)
    assert.equal(log.logEndOffset, 0)
  }))

test("a leader's batch with more records than offsets is refused", () =>
  withRaftLog(async (log) => {
    const records = [0, 0, 0].map((offsetDelta) => ({ value, offsetDelta }))
    assert.throws(
      () => log.appendAsFollower(buildBatch({ records, timestamp: 0, leaderEpoch: 1 }), 1, 0),
      MalformedError,
    )
  }))

test("a snapshot that names a voter twice counts as damaged", () =>
  withRaftLog(async (log) => {
    const id = { endOffset: 0, epoch: 0 }
    await log.snapshots.write(id, encodeSnapshot([], id, 0, [voterTwice]))
    assert.equal(await log.readLatestSnapshot(), undefined)
  }))

test("a metadata log whose records are missing before its last segment is refused with an ordinary error", () =>
  withRaftLog(async (log, t) => {
    log.appendAsLeader([{ value }], { isControl: false, epoch: 1, nowMs: 0 })
    await log.flush()
    for (let roll = 0; roll < 2; roll++) {
      log.log.roll(0)
      if (roll === 0) log.appendAsLeader([{ value }], { isControl: false, epoch: 1, nowMs: 0 })
      await log.flush()
    }
    await t.restart()
    const reopened = await open(t)
    for (const name of await t.node.env.disk.list(log.path))
      if (name.endsWith(".log")) await (await t.node.env.disk.open(`${log.path}/${name}`, {})).truncate(0)
    await assert.rejects(reopened.finishReading(), MetadataLogError)
  }))
