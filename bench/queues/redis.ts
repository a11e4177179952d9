/** Installs Debian's Redis and BullMQ into `bench/.work`, and starts Redis with a sync for each write. */
import { existsSync, mkdirSync, readdirSync } from "node:fs"
import { join } from "node:path"
import { freePort, repository, temporaryDirectory } from "../../compat/work.js"
import { start } from "../../verify/harness/processes.js"
import { RunningTool } from "../../verify/harness/running-tool.js"
import { runLong } from "../run.js"
import { host, type Server } from "../systems.js"

export const bullMqVersion = "6.9.14"
export const bullMqHome = join(repository, "bench", ".work", `bullmq-${bullMqVersion}`)
const redisHome = join(repository, "bench", ".work", "redis")
const program = join(redisHome, "usr/bin/redis-server")

export type JobServer = Pick<Server, "pid" | "port" | "kill">

function environment(): NodeJS.ProcessEnv {
  const libraries = join(redisHome, "usr/lib")
  return {
    LD_LIBRARY_PATH: readdirSync(libraries)
      .map((name) => join(libraries, name))
      .join(":"),
  }
}

/** Returns the version of Redis. */
export async function installBullMq(): Promise<string> {
  if (!existsSync(join(bullMqHome, "node_modules/bullmq"))) {
    mkdirSync(bullMqHome, { recursive: true })
    const flags = ["--ignore-scripts", "--no-audit", "--no-fund"]
    await runLong("npm", ["install", ...flags, "--prefix", ".", `bullmq@${bullMqVersion}`, "ioredis@6"], {
      cwd: bullMqHome,
    })
  }
  if (!existsSync(program)) {
    const cwd = temporaryDirectory("redis")
    const packages = ["redis-server", "redis-tools", "libatomic1", "libjemalloc2", "liblzf1"]
    await runLong("apt-get", ["download", ...packages], { cwd })
    for (const file of readdirSync(cwd)) await runLong("dpkg", ["-x", file, redisHome], { cwd })
  }
  return /v=(\S+)/.exec(await runLong(program, ["--version"], { env: environment() }))![1]!
}

/** With `syncs`, Redis syncs each write. Its defaults only save a snapshot from time to time. */
export async function startRedis(dir: string, syncs = true): Promise<JobServer> {
  mkdirSync(dir, { recursive: true })
  const port = await freePort()
  const settings = { bind: host, port, dir, ...(syncs && { appendonly: "yes", appendfsync: "always", save: "" }) }
  const args = Object.entries(settings).flatMap(([name, value]) => [`--${name}`, String(value)])
  const redis = new RunningTool("Redis", start(program, args, { env: environment() }))
  await redis.printed(/Ready to accept/)
  return { pid: redis.pid, port, kill: () => redis.kill() }
}
