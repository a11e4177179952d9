import assert from "node:assert/strict"
import { test } from "node:test"
import type { Env } from "../../../core/env/env.js"
import { World } from "../../../core/sim/world.js"
import { clusterOfDirectories, lockDirectory, promisedDirectoryId, readIdentity } from "./directory-identity.js"

async function open(env: Env): Promise<string> {
  const lock = await lockDirectory(env, "/data")
  const { clusterId, directoryId } = await readIdentity(env, "/data", {
    nodeId: 1,
    clusterId: (await clusterOfDirectories(env, ["/data"])) ?? env.random.uuid(),
  })
  await lock.release()
  return `${clusterId} ${directoryId}`
}

/** Kills the first process after `killMs`, lets the next one read, and cuts the power directly afterwards. */
async function inTwoProcesses<T>(killMs: number, read: (env: Env) => Promise<T>): Promise<[T, T]> {
  const world = new World(`identity ${killMs}`)
  return world.run(async () => {
    const node = world.addNode("node")
    void read(node.env)
    await world.sleep(killMs)
    node.crash("kill")
    const before = await read(node.restart())
    node.crash("power", { keepNames: 0 })
    return [before, await read(node.restart())] as [T, T]
  })
}

test("what a process has read of a directory's identity survives a power cut, even if an earlier process was killed while it wrote it", async () => {
  for (let killMs = 0; killMs < 20; killMs += 0.05) {
    const [before, after] = await inTwoProcesses(killMs, open)
    assert.equal(after, before, `killed after ${killMs} ms`)
  }
})

test("a directory id that was promised to other nodes is kept when the directory is formatted", async () => {
  const promise = async (env: Env) => {
    const lock = await lockDirectory(env, "/data")
    const promised = await promisedDirectoryId(env, "/data")
    await lock.release()
    return promised
  }
  for (let killMs = 0; killMs < 20; killMs += 0.05) {
    const [before, after] = await inTwoProcesses(killMs, promise)
    assert.equal(after, before, `killed after ${killMs} ms`)
  }
  const world = new World("promise")
  await world.run(async () => {
    const { env } = world.addNode("node")
    const promised = await promise(env)
    assert.ok((await open(env)).endsWith(` ${promised}`))
  })
})
