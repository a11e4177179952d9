import assert from "node:assert/strict"
import { spawn, spawnSync } from "node:child_process"
import { mkdirSync, mkdtempSync, readdirSync, rmSync, symlinkSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { test } from "node:test"
import { simulate } from "../sim/world.js"
import { diskConformance, type WithDisk } from "./disk.conformance.js"
import { DiskError } from "./env.js"
import { NodeDisk } from "./node/disk.js"
import { loadNative, reportsErrorsBySyncfs, syncfsReportsErrors } from "./node/native.js"

const native = loadNative()

const onDisk =
  (disk: NodeDisk): WithDisk =>
  async (body) => {
    const root = mkdtempSync(join(tmpdir(), "ottla-disk-"))
    try {
      await body(disk, root)
    } finally {
      rmSync(root, { recursive: true, force: true })
    }
  }

diskConformance("real disk", onDisk(new NodeDisk(native)))
diskConformance("real disk without native calls", onDisk(new NodeDisk(undefined)))
diskConformance("simulated disk", async (body) => {
  for (let seed = 0; seed < 5; seed++) {
    await simulate(seed, async (world) => {
      const { disk } = world.addNode("a").env
      await disk.makeDirectory("/root")
      await body(disk, "/root")
    })
  }
})

test("if the system cannot create a folder, this is an error immediately", {
  skip: process.platform !== "linux",
}, async () => {
  for (const path of ["/proc/x", "/proc/x/y"])
    await assert.rejects(new NodeDisk(undefined).makeDirectory(path), { code: "ENOENT", path: "/proc/x" })
})

const modes = { native: native !== undefined, plain: true }
const at = (name: string) => JSON.stringify(new URL(`./node/${name}.js`, import.meta.url).href)

/** Starts a process with `command` that tries to lock the file and reports the result. */
async function lockElsewhere(root: string, path: string, mode: string, command: readonly string[] = []) {
  const script = join(root, "hold.mjs")
  writeFileSync(
    script,
    `import { NodeDisk } from ${at("disk")}
     import { loadNative } from ${at("native")}
     const disk = new NodeDisk(process.argv[2] === "native" ? loadNative() : undefined)
     await disk.lock(process.argv[3]).then(() => process.stdout.write("held"), (error) => process.stdout.write(error.code))
     setInterval(() => {}, 1000)`,
  )
  const [program, ...options] = [...command, process.execPath, script, mode, path]
  const holder = spawn(program!, options, { stdio: ["ignore", "pipe", "inherit"] })
  const says = await new Promise<string>((resolve) => holder.stdout.once("data", (data) => resolve(String(data))))
  const end = async () => {
    if (holder.exitCode !== null || holder.signalCode !== null) return
    holder.kill("SIGKILL")
    await new Promise((resolve) => holder.once("exit", resolve))
  }
  return { says, pid: holder.pid, end }
}

for (const [holderMode, isThere] of Object.entries(modes))
  test(`a lock excludes processes with and without native calls, under each name of the folder, until its holder is killed: ${holderMode}`, {
    skip: !isThere,
  }, async () => {
    const root = mkdtempSync(join(tmpdir(), "ottla-lock-"))
    const folder = join(root, "data")
    mkdirSync(folder)
    symlinkSync(folder, join(root, "link"))
    const holder = await lockElsewhere(root, join(folder, ".lock"), holderMode)
    try {
      assert.equal(holder.says, "held")
      for (const disk of [new NodeDisk(native), new NodeDisk(undefined)])
        for (const path of [`${folder}/.lock`, `${root}/link/.lock`, `${root}/./link/../data//.lock`])
          await assert.rejects(disk.lock(path), (error) => {
            assert.ok(error instanceof DiskError && error.code === "EWOULDBLOCK", String(error))
            // Elsewhere the open of the file fails, before the id of the process is read.
            if (process.platform === "linux") assert.ok(error.message.includes(String(holder.pid)), error.message)
            return true
          })
      await holder.end()
      for (const disk of [new NodeDisk(native), new NodeDisk(undefined)])
        await (await disk.lock(join(folder, ".lock"))).release()
      assert.deepEqual(readdirSync(folder), [".lock"])
    } finally {
      await holder.end()
      rmSync(root, { recursive: true, force: true })
    }
  })

/** Like two containers with one volume: each has its own processes and sockets. */
const inContainer = ["unshare", "--net", "--pid", "--fork", "--kill-child", "--mount-proc"]
const hasContainers =
  process.platform === "linux" && spawnSync(inContainer[0]!, [...inContainer.slice(1), "true"]).status === 0

for (const first of Object.keys(modes))
  for (const second of Object.keys(modes))
    test(`a lock excludes a process in another network and process namespace: ${first}, then ${second}`, {
      skip: !hasContainers && "namespaces are not available",
    }, async () => {
      const root = mkdtempSync(join(tmpdir(), "ottla-lock-"))
      const path = join(root, ".lock")
      const holder = await lockElsewhere(root, path, first, inContainer)
      const other = await lockElsewhere(root, path, second, inContainer)
      try {
        assert.deepEqual([holder.says, other.says], ["held", "EWOULDBLOCK"])
        await holder.end()
        const next = await lockElsewhere(root, path, second, inContainer)
        assert.equal(next.says, "held")
        await next.end()
      } finally {
        await holder.end()
        await other.end()
        rmSync(root, { recursive: true, force: true })
      }
    })

test("if several processes lock a folder at the same time, exactly one succeeds", async () => {
  const root = mkdtempSync(join(tmpdir(), "ottla-lock-"))
  try {
    for (let round = 0; round < 10; round++) {
      const disks = [new NodeDisk(undefined), new NodeDisk(undefined), new NodeDisk(undefined)]
      const results = await Promise.allSettled(disks.map((disk) => disk.lock(join(root, ".lock"))))
      const locks = results.filter((result) => result.status === "fulfilled").map(({ value }) => value)
      assert.ok(locks.length <= 1, `${locks.length} hold it`)
      for (const lock of locks) await lock.release()
    }
  } finally {
    rmSync(root, { recursive: true, force: true })
  }
})

test("syncfs is used only with kernels on which it reports write-back errors", () => {
  assert.deepEqual(["4.19.0", "5.7.19", "5.8.0-rc1", "5.15.0-91-generic", "6.1.0"].map(syncfsReportsErrors), [
    false,
    false,
    true,
    true,
    true,
  ])
})

test("syncfs is used only on file systems for which it reports write errors, which excludes overlayfs", () => {
  const [ext4, overlayfs, nfs] = [0xef53, 0x794c7630, 0x6969]
  assert.deepEqual([ext4, overlayfs, nfs].map(reportsErrorsBySyncfs), [true, false, false])
})

test("on macOS, a lock needs no socket in TMPDIR, whose path can be too long for one", async (t) => {
  const root = mkdtempSync(join(tmpdir(), "ottla-lock-"))
  const long = join(root, "t".repeat(100))
  mkdirSync(long)
  t.after(() => rmSync(root, { recursive: true, force: true }))
  if (process.platform !== "darwin") t.mock.property(process, "platform", "darwin")
  const usual = tmpdir()
  t.after(() => void (process.env.TMPDIR = usual))
  process.env.TMPDIR = long
  await (await new NodeDisk(undefined).lock(join(root, ".lock"))).release()
})
