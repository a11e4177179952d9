/**
 * Runs the programs and load balancers of the guide to the HTTP API: a publisher behind HAProxy, and three workers with
 * plain requests behind nginx. Each step replaces one worker. With a fault, it is killed before its commit.
 *
 * Each partition must be handled in order and without a gap, each worker must get a share, and only a fault may make a
 * record come twice. The work begins when all nodes have the current version.
 */
import type { ChildProcess } from "node:child_process"
import { once } from "node:events"
import { appendFileSync, copyFileSync, readFileSync, writeFileSync } from "node:fs"
import { dirname, join } from "node:path"
import { createInterface } from "node:readline"
import { until } from "../../../verify/harness/until.js"
import { startNginx } from "../../nginx.js"
import { expect, pathOf, repository, start, temporaryDirectory } from "../../work.js"
import type { Login, Site } from "../site.js"
import { numbersBelow, patience, repeat, tickMs, type Verdict, type Work } from "../work.js"

const name = "web"
const partitions = 6
const ports = { nginx: 8443, haproxy: 8444 }
const leaseMs = 15_000

function blocksOf(language: string): string[] {
  const guide = readFileSync(join(repository, "docs/build/http-api.md"), "utf8")
  return [...guide.matchAll(new RegExp(`\`\`\`${language}\\n(.*?)\`\`\``, "gs"))].map(([, text]) => text!)
}

/** Starts both balancers for the present machines. Returns a function that stops them. */
async function startBalancers(site: Site, folder: string): Promise<() => Promise<unknown>> {
  const settingsOf = (program: keyof typeof ports): string =>
    blocksOf(program)[0]!
      .replaceAll("/etc/ottla", folder)
      .replace("8443", String(ports[program]))
      .replace(/(.*kafka1.*\n)(.*kafka.*\n)+/, (_, line: string) =>
        site.machines.map((machine) => line.replaceAll("kafka1", site.hostOf(machine))).join(""),
      )
  const file = join(folder, "haproxy.cfg")
  writeFileSync(file, `global\n  maxconn 1000\n${settingsOf("haproxy")}`)
  const haproxy = start(await pathOf("haproxy", "/usr/sbin/haproxy"), ["-db", "-f", file], { stdio: "pipe" })
  createInterface(haproxy.stderr!).on("line", (line) => site.log("haproxy", line))
  const stopNginx = await startNginx(ports.nginx, settingsOf("nginx"))
  return () => Promise.all([stopNginx(), end(haproxy, "SIGKILL")])
}

const end = async (child: ChildProcess, signal: NodeJS.Signals): Promise<unknown> =>
  child.kill(signal) && once(child, "exit")

/** The programs append what they have done to one file, which gives the order. */
function programOf(role: "publisher" | "worker", { username, password }: Login, journal: string): string {
  const [call, publish, work] = blocksOf("js").map((text) => text.replace(/orders|reports/g, name))
  const publishing = `for (let round = 0; !isStopping(); round++, await sleep(${tickMs})) {
    await publish([${numbersBelow(partitions)}].map((partition) => ({ partition, valueJson: round })))
    note("stored")
  }`
  return `import { appendFileSync } from "node:fs"
  import { setTimeout as sleep } from "node:timers/promises"
  const api = "https://localhost:${role === "worker" ? ports.nginx : ports.haproxy}"
  const credentials = { Authorization: "Basic ${btoa(`${username}:${password}`)}" }
  const note = (...words) => appendFileSync(${JSON.stringify(journal)}, words.join(" ") + "\\n")
  let crashes = false
  process.on("SIGUSR2", () => (crashes = true))
  async function handle({ partition, valueJson }) {
    await sleep(40)
    note("handled", process.pid, partition, valueJson)
    if (crashes) process.kill(process.pid, "SIGKILL")
  }
  let isStopping = () => false
  process.on("SIGTERM", () => (isStopping = () => true))
  ${call}${publish}${role === "worker" ? work!.replace("topics:", `lease_ms: ${leaseMs}, topics:`) : publishing}`
}

interface Tally extends Verdict {
  readonly stored: number
  readonly handled: number
  readonly workers: ReadonlyMap<string, number>
}

function tallyOf(journal: string): Tally {
  const violations: string[] = []
  const workers = new Map<string, number>()
  /** For each partition: the next new record, the next one in order, and the end of those that a fault has met. */
  const places = numbersBelow(partitions).map(() => ({ fresh: 0, next: 0, doubtful: 0 }))
  let [stored, twice, isFault] = [0, 0, false]
  for (const line of readFileSync(journal, "utf8").split("\n").slice(0, -1)) {
    const [event, worker, partition, text] = line.split(" ")
    if (isFault) for (const place of places) place.doubtful = place.fresh
    if (event === "stored") stored += partitions
    if (event === "fault" || event === "planned") isFault = event === "fault"
    if (event !== "handled") continue
    const [place, round] = [places[Number(partition)]!, Number(text)]
    const what = `record ${round} of partition ${partition}`
    if (round > place.next) violations.push(`${what} was handled before record ${place.next}`)
    if (round < place.fresh) twice++
    if (round < place.fresh && round >= place.doubtful) violations.push(`${what} was handled twice without a fault`)
    place.next = round + 1
    place.fresh = Math.max(place.fresh, place.next)
    workers.set(worker!, (workers.get(worker!) ?? 0) + 1)
  }
  const handled = places.reduce((sum, { fresh }) => sum + fresh, 0)
  const summary = `${handled} of ${stored} records handled, ${twice} twice; the workers had ${[...workers.values()].join(", ")}`
  return { stored, handled, workers, summary, violations }
}

export const httpWorkers: Work = {
  async start(context) {
    const { site, watch } = context
    await site.createTopic(name, partitions)
    const login = await site.createUser(name)
    const folder = temporaryDirectory("balancers")
    const journal = join(folder, "journal")
    writeFileSync(journal, "")
    copyFileSync(site.caFile, join(folder, "ca.pem"))
    copyFileSync(join(dirname(site.caFile), "node-1/node.pem"), join(folder, "api.pem"))
    const workers: ChildProcess[] = []
    let publisher: ChildProcess | undefined
    let hosts = ""
    let stopBalancers = async (): Promise<unknown> => undefined
    // Both programs resolve the names only at their start.
    const stopWatching = repeat(context, 1, async () => {
      if (publisher === undefined || hosts === readFileSync("/etc/hosts", "utf8")) return
      await stopBalancers()
      hosts = readFileSync("/etc/hosts", "utf8")
      stopBalancers = await startBalancers(site, folder)
    })
    const run = (role: "publisher" | "worker"): ChildProcess => {
      const options = { env: { ...process.env, NODE_EXTRA_CA_CERTS: site.caFile }, stdio: "pipe" } as const
      const child = start(process.execPath, ["--input-type=module", "-e", programOf(role, login, journal)], options)
      createInterface(child.stderr!).on("line", (line) => site.log(`HTTP ${role}`, line))
      void watch(once(child, "exit").then(([code]) => expect(!code, `the ${role} has ended with code ${code}`)))
      return child
    }
    return {
      async beginStep(isFault) {
        if (site.installed !== site.programs.current) return
        appendFileSync(journal, isFault ? "fault\n" : "planned\n")
        publisher ??= run("publisher")
        if (workers.length > 0) await end(workers.shift()!, isFault ? "SIGUSR2" : "SIGTERM")
        while (workers.length < 3) workers.push(run("worker"))
        await until(
          "each worker has a share",
          () => workers.every(({ pid }) => tallyOf(journal).workers.has(`${pid}`)),
          patience,
        )
      },
      progress: () => (publisher === undefined ? {} : { "handled records": tallyOf(journal).handled }),
      stop: async () => void (publisher && (await end(publisher, "SIGTERM"))),
      async judge() {
        const isDone = ({ handled, stored }: Tally): boolean => handled === stored
        await until("all records are handled", () => isDone(tallyOf(journal)), {
          ...patience,
          state: () => tallyOf(journal).summary,
        })
        await Promise.all([stopWatching(), ...workers.map((worker) => end(worker, "SIGTERM"))])
        await stopBalancers()
        return tallyOf(journal)
      },
    }
  },
}
