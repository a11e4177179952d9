/**
 * Measures the physical limits of the machine without a broker: the speed of socket, disk and sendfile.
 *
 * A limit is measured whenever a selected figure is compared with it, so that both come from the same run. Limits that
 * need the C program, root or another host are skipped, with the reason, if that is missing.
 */
import { once } from "node:events"
import { rmSync } from "node:fs"
import { join } from "node:path"
import { fileURLToPath } from "node:url"
import { kill, start } from "../../verify/harness/processes.js"
import { type Context, reportFailure, warm } from "../context.js"
import { runGroupLoad } from "../group-load/start-worker.js"
import { cpuSeconds, settleDisk, warmMemory, writeFile } from "../../verify/harness/machine.js"
import { quantile } from "../../verify/harness/statistics.js"
import { runLong } from "../run.js"
import { host } from "../systems.js"
import { manyLoad } from "./latency.js"

const workerPath = fileURLToPath(new URL("../limit-worker.js", import.meta.url))
const bareServerPath = fileURLToPath(new URL("../bare-server.js", import.meta.url))
const fileBytes = 1_000_000_000
/** As many files as the loads have partitions. */
const filesAtOnce = 4
const relayRounds = 2000

/** A limit cannot be measured on this machine. */
class Missing extends Error {}

/** `file` has `fileBytes` bytes if a selected row has `readsFile`. */
type Program = (context: Context, file: string) => Promise<void>

const programs: readonly { readonly row: string; readonly readsFile?: true; readonly run: Program }[] = [
  { row: "limit-socket", run: socket },
  { row: "limit-disk", run: disk },
  { row: "limit-relay", run: relay },
  { row: "limit-many", run: many },
  { row: "limit-syncs", run: syncs },
  { row: "limit-sendfile", readsFile: true, run: sendfile("sendfile", {}) },
  { row: "limit-sendfile-remote", readsFile: true, run: sendfile("sendfile-remote", { isRemote: true }) },
]

export async function limits(context: Context): Promise<void> {
  const { rows } = context
  const selected = programs.filter(({ row }) => rows.has(row))
  const file = join(context.directory, "sendfile")
  try {
    if (selected.some(({ readsFile }) => readsFile)) writeFile(file, fileBytes)
    for (const { row, run } of selected) {
      context.say(`limits: ${row}`)
      settleDisk()
      try {
        for (let index = 0; index < context.runs; index++) await run(context, file)
      } catch (error) {
        if (error instanceof Missing) context.samples.skipped.set(row, error.message)
        else reportFailure(context, row, error)
      }
    }
  } finally {
    rmSync(file, { force: true })
  }
}

const sentBytes = ({ quick }: Context): number => (quick ? 2_000_000_000 : 4_000_000_000)

function addTransfer({ samples }: Context, name: string, bytes: number, [seconds, cpu]: readonly number[]): void {
  samples.addLoad(`limits/${name}`, "limit", bytes / 1e6 / seconds!, cpu, bytes)
}

/** Runs `limits.c` and returns the numbers that it prints. */
async function inC({ limits: program }: Context, ...args: readonly (string | number)[]): Promise<number[]> {
  if ("missing" in program) throw new Missing(program.missing)
  return (await runLong(program.path, args.map(String))).trim().split(/\s+/).map(Number)
}

async function socket(context: Context): Promise<void> {
  const bytes = sentBytes(context)
  const sender = start(process.execPath, [workerPath, "send", String(bytes)])
  const [port] = (await once(sender.stdout!, "data")) as [Buffer]
  const output = await runLong(process.execPath, [workerPath, "receive", String(port).trim()])
  const read = JSON.parse(output) as { bytes: number; seconds: number; cpu: number }
  addTransfer(context, "sink-node", read.bytes, [read.seconds, read.cpu])
  addTransfer(context, "write", bytes, await inC(context, "write", bytes))
}

function sendfile(name: string, { isRemote }: { readonly isRemote?: true }): Program {
  return async (context, file) => {
    const otherHost = isRemote ? await context.otherHost?.() : undefined
    if (otherHost !== undefined && "missing" in otherHost) throw new Missing(otherHost.missing)
    const reader = otherHost === undefined ? [host] : [otherHost.brokerAddress, ...otherHost.commandPrefix]
    const send = (bytes: number) => inC(context, "sendfile", bytes, file, ...reader)
    await send(fileBytes)
    const bytes = sentBytes(context)
    addTransfer(context, name, bytes, await send(bytes))
  }
}

async function disk(context: Context): Promise<void> {
  // As many bytes as `produce-1k` writes: some disks are faster for a short time.
  const bytes = context.quick ? 1_000_000_000 : 2_000_000_000
  const paths = Array.from({ length: filesAtOnce }, (_, index) => join(context.directory, `append-${index}`))
  for (const kind of ["buffered", "direct"]) {
    if (kind === "buffered") warm(context, bytes)
    try {
      addTransfer(context, `disk-${kind}`, bytes, await inC(context, kind, bytes, ...paths))
    } finally {
      for (const path of paths) rmSync(path, { force: true })
      settleDisk()
    }
  }
}

async function relay(context: Context): Promise<void> {
  const path = join(context.directory, "relay")
  const pairs = await inC(context, "relay", relayRounds, path).finally(() => rmSync(path, { force: true }))
  // The first round also syncs the new file.
  const column = (at: number): number[] => pairs.filter((_, index) => index % 2 === at).slice(1)
  const [wholeMs, syncMs] = [column(0), column(1)]
  context.samples.add("limits/relay/p50", "limit", quantile(wholeMs, 0.5))
  context.samples.add("limits/relay/p99", "limit", quantile(wholeMs, 0.99))
  context.samples.add("limits/relay/sync-p99", "limit", quantile(syncMs, 0.99))
}

async function many(context: Context): Promise<void> {
  if ("missing" in context.limits) throw new Missing(context.limits.missing)
  await manyRecords(context, "many", context.limits.path, "serve")
  await manyRecords(context, "many-node", process.execPath, bareServerPath)
}

async function manyRecords(context: Context, name: string, program: string, firstArgument: string): Promise<void> {
  const { directory, samples, quick } = context
  const path = join(directory, name)
  const server = start(program, [firstArgument, String(manyLoad.groups), path])
  const add = (figure: string, value: number) => samples.add(`limits/${name}/${figure}`, "limit", value)
  try {
    const [port] = (await once(server.stdout!, "data")) as [Buffer]
    const task = { task: "bare-records", port: Number(port), ...manyLoad, steadySeconds: quick ? 3 : 6 } as const
    let before = 0
    await runGroupLoad(task, (event) => {
      if (event.event === "steady") before = cpuSeconds(server.pid!) ?? 0
      if (event.event === "done") add("cores", ((cpuSeconds(server.pid!) ?? 0) - before) / event.seconds)
      if (event.event !== "latencies") return
      add("p50", event.p50Ms)
      add("p99", event.p99Ms)
      add("generator-cores", event.cores)
    })
  } finally {
    await kill(server)
    rmSync(path, { force: true })
  }
}

interface Syncs {
  readonly p50Ms: number
  readonly p99Ms: number
  readonly bytesPerSecond: number
}

async function appendAndSync(context: Context, groupBytes: number, rounds: number): Promise<Syncs> {
  warmMemory(context.directory, groupBytes * rounds)
  const args = [workerPath, "sync", context.directory, ...[groupBytes, rounds].map(String)]
  return JSON.parse(await runLong(process.execPath, args)) as Syncs
}

async function syncs(context: Context): Promise<void> {
  const add = (figure: string, value: number) => context.samples.add(`limits/${figure}`, "limit", value)
  const small = await appendAndSync(context, 16 << 10, 1000)
  add("sync-16k/p50", small.p50Ms)
  add("sync-16k/p99", small.p99Ms)
  add("sync-1m/rate", (await appendAndSync(context, 1 << 20, 500)).bytesPerSecond / 1e6)
  add("sync-8m/rate", (await appendAndSync(context, 8 << 20, 100)).bytesPerSecond / 1e6)
}
