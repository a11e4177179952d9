/** The program that `command.ts` starts: it sets up the site, starts the works, and takes the steps of its plan. */
import { setTimeout as sleep } from "node:timers/promises"
import { SeededRandom } from "../random.js"
import type { Plan } from "./command.js"
import { Ledger } from "./ledger.js"
import { compareServed } from "./served-replicas.js"
import { Site } from "./site.js"
import { steps } from "./steps.js"
import type { Work } from "./work.js"
import { backlog } from "./works/backlog.js"
import { compaction } from "./works/compaction.js"
import { history } from "./works/history.js"
import { httpWorkers } from "./works/http-workers.js"
import { orders } from "./works/orders.js"
import { queue } from "./works/queue.js"
import { retention } from "./works/retention.js"
import { shop } from "./works/shop.js"
import { transactions } from "./works/transactions.js"

/** They start in this order. `backlog` is last, because it fills the disks. */
const works: Readonly<Record<string, Work>> = {
  history,
  retention,
  compaction,
  orders,
  transactions,
  queue,
  http: httpWorkers,
  shop,
  backlog,
}

const rehearsalMinutesMax = 12

const plan = JSON.parse(process.argv[2]!) as Plan
const say = (line: string): void => void process.stdout.write(`${line}\n`)

async function rehearse(): Promise<boolean> {
  const random = new SeededRandom(plan.seed)
  const site = await Site.create(plan.programs, plan.logFile)
  const ledger = new Ledger(site, say)
  await ledger.open(works)
  for (const name of plan.steps) {
    const { run, isFault = false } = steps[name]
    await ledger.step(name, isFault, () => run({ site, ledger, random }))
  }
  await ledger.close()
  if (!ledger.isClean) return false
  // This stops all nodes at once, so it comes after the works.
  await site.renameAll()
  await ledger.expectHealthy()
  ledger.report((await compareServed(site.admin, "compacted")).violations)
  say("the cluster is healthy after all machines got new names, addresses and certificates")
  return ledger.isClean
}

async function hang(): Promise<never> {
  await sleep(rehearsalMinutesMax * 60_000)
  throw new Error(`the rehearsal has not ended within ${rehearsalMinutesMax} minutes`)
}

say(`seed ${plan.seed}: ${plan.steps.join(", ")}`)
const isPassed = await Promise.race([rehearse(), hang()]).catch((error: Error) => say(error.stack ?? String(error)))
const seconds = Math.round(process.uptime())
say(`${isPassed ? "PASS" : "FAIL"} production, seed ${plan.seed}, ${seconds} s; the log is ${plan.logFile}`)
process.exit(isPassed ? 0 : 1)
