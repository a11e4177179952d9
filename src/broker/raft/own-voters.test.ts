import assert from "node:assert/strict"
import { test } from "node:test"
import { type DiskBeforeStart, ownVoters } from "./own-voters.js"

const one = { nodeId: 1, isController: true, isFormatted: false, savedVoters: undefined }
const alone: DiskBeforeStart = { ...one, configured: [], knowsOthers: false, isLogEmpty: false }
const ofThree: DiskBeforeStart = { ...one, configured: [1, 2, 3], knowsOthers: true, isLogEmpty: false }

test("a single node founds a quorum that knows its disk, and keeps what it already has", () => {
  assert.equal(ownVoters({ ...alone, isLogEmpty: true }), "found")
  assert.equal(ownVoters({ ...alone, isLogEmpty: true, isFormatted: true }), "itself")
  assert.equal(ownVoters(alone), "itself")
})

test("the settings do not give an empty disk a vote, unless kafka-storage formatted it for them", () => {
  assert.equal(ownVoters({ ...ofThree, isLogEmpty: true }), "none yet")
  assert.equal(ownVoters({ ...ofThree, isLogEmpty: true, isFormatted: true }), "configured")
})

test("a disk whose log names no voters uses those in the settings, once it has had all committed records", () => {
  assert.equal(ownVoters({ ...ofThree, savedVoters: [1, 2, 3] }), "configured")
  assert.equal(ownVoters(ofThree), "configured")
  assert.equal(ownVoters({ ...ofThree, savedVoters: [] }), "none yet")
})

test("a node that was alone remains the only voter, whatever the settings say now", () => {
  assert.equal(ownVoters({ ...ofThree, savedVoters: [1] }), "itself")
  assert.equal(ownVoters({ ...ofThree, nodeId: 2, savedVoters: [1] }), "configured")
})
