/**
 * The program that `waves.ts` starts for each run of a row: it starts a new cluster and its load, causes the fault, and
 * measures. It prints `started` and `settled`, goes on when its input ends, and prints its outcome as JSON.
 */
import { buffer } from "node:stream/consumers"
import { setTimeout as sleep } from "node:timers/promises"
import { warmUpMs } from "../../src/programs/node/load-grace.js"
import { until } from "../../verify/harness/until.js"
import { ClusterView } from "../cluster/view.js"
import { expect } from "../work.js"
import { type CallKind, callKinds } from "./calls.js"
import { Load } from "./load.js"
import { isInSync, isPreferred, nodeOf, type Placement, readPlacement, removedNodes } from "./placement.js"
import { isAtController, rows } from "./rows.js"
import type { Cast, Scene } from "./scene.js"
import { nodeIds, Stage, type StagePlan } from "./stage.js"
import type { Measured, Outcome } from "./table.js"

export interface Plan extends StagePlan {
  readonly row: string
  readonly faultMs: number
  readonly delayLine: string
}

/** The period in which the writes of the healthy cluster are measured. */
const healthyMs = 2_000
/** The median write counts from this time after the fault's start on. In a short row, from this share of it on. */
const late = { fromMs: 10_000, shareMax: 0.75 }
/** `health` starts so long before that time, so that its process does not slow those writes down. */
const healthBeforeLateMs = 3_500
const readinessBeforeEndMs = 1_200
const recovery = { withinMs: 40_000, everyMs: 250 }
const startUp = { withinMs: 60_000, everyMs: 250 }
/** A removed node stays away for much longer than this. */
const lookForRemovalsEveryMs = 300
/** The load goes on for this time after the recovery, because the return of a node may cause a gap too. */
const afterRecoveryMs = 1_000
/** The limit for a trial, without its fault. */
const overheadMsMax = 180_000

const plan = JSON.parse(process.argv[2]!) as Plan
const row = rows.get(plan.row)!
const now = (): number => performance.now()
const sleepUntil = (ms: number): Promise<void> => sleep(Math.max(0, ms - now()))

async function chooseCast(stage: Stage): Promise<Cast> {
  const controller = await stage.controller()
  const [other, third] = nodeIds.filter((id) => id !== controller) as [number, number]
  const [faulty, second] = isAtController(plan.row) ? [controller, other] : [other, controller]
  return { stage, faulty, second, third }
}

/** Waits until all applications work, all replicas are in sync, and each node has its share of the leaderships. */
async function settle({ stage }: Cast, load: Load): Promise<void> {
  const hasCaughtUp = (sinceMs: number): Promise<unknown> =>
    until("the applications work", () => load.calls.waitingSince(sinceMs).length === 0, {
      ...startUp,
      state: () => load.calls.waitingSince(sinceMs).join(", "),
    })
  await sleep(startUp.everyMs)
  await hasCaughtUp(now())
  const isSettled = async (): Promise<boolean> => {
    const placement = await readPlacement(stage.view)
    if (!isPreferred(placement)) await stage.view.electPreferred()
    return isInSync(placement) && isPreferred(placement)
  }
  await until("the preferred replicas lead", () => isSettled().catch(() => false), startUp)
  await hasCaughtUp(now())
}

/** Adds each node that loses a role without an excuse to `removed`, until the trial ends. */
async function watchRoles(view: ClusterView, excused: ReadonlySet<number>, removed: Set<number>): Promise<never> {
  for (let before: Placement | undefined; ; await sleep(lookForRemovalsEveryMs)) {
    const wereAllExcused = excused.size === nodeIds.length
    const after = await readPlacement(view).catch(() => before)
    if (before !== undefined && after !== undefined)
      for (const id of removedNodes(before, after)) {
        if (excused.has(id)) continue
        removed.add(id)
        stage.log("trial", `node ${id} has lost a role`)
      }
    before = wereAllExcused || excused.size === nodeIds.length ? undefined : after
  }
}

async function askHealth({ stage, faulty, second }: Cast): Promise<Measured["health"]> {
  const result = await stage.command(second, "cluster", "health", "-o", "json")
  if (result === undefined) return "late"
  if (!result.stdout.startsWith("{")) return "fails"
  const { problems, warnings } = JSON.parse(result.stdout) as {
    problems: { text: string; affected: string[] }[]
    warnings: string[]
  }
  const isFaulty = (id: string | undefined): boolean => nodeOf(Number(id)) === faulty
  const names = (text: string): boolean =>
    [...text.matchAll(/\b(?:node|broker) (\d+)\b/g)].some(([, id]) => isFaulty(id))
  if (problems.some(({ text, affected }) => affected.some(isFaulty) || names(text))) return "yes"
  return warnings.some(names) ? "warns" : "no"
}

async function measure(stage: Stage): Promise<Measured> {
  await stage.cluster.start()
  const warmMs = now() + warmUpMs
  const cast = await chooseCast(stage)
  const { faulty, second, third } = cast
  const fault = await row.prepare(cast)
  const load = new Load(stage)
  await load.start(faulty)
  process.stdout.write("started\n")
  await settle(cast, load)
  await sleepUntil(warmMs - healthyMs)
  process.stdout.write("settled\n")
  await buffer(process.stdin)
  const view = new ClusterView([second, third].map((id) => stage.cluster.node(id).process.bootstrap).join(","))
  const [excused, removed] = [new Set<number>(), new Set<number>()]
  if (row.isControl) void watchRoles(view, excused, removed)
  await sleep(healthyMs)
  expect(isInSync(await readPlacement(view)), "a node has left the in-sync replicas before the fault")
  const controller = isAtController(plan.row) ? faulty : second
  expect((await stage.controller()) === controller, "the active controller has changed before the fault")

  stage.log("trial", `${plan.row} begins; node ${faulty} is faulty, node ${controller} is the active controller`)
  const fromMs = now()
  const lateMs = fromMs + (row.leadMs ?? 0) + Math.min(late.fromMs, late.shareMax * plan.faultMs)
  const endMs = fromMs + (row.leadMs ?? 0) + plan.faultMs
  const health = sleepUntil(lateMs - healthBeforeLateMs).then(() => askHealth(cast))
  const readiness = sleepUntil(endMs - readinessBeforeEndMs).then(() =>
    Promise.all([faulty, second, third].map(async (id) => (await stage.readiness(id)) ?? "-")),
  )
  const [notes, violations]: [string[], string[]] = [[], []]
  let isOver = false
  // `health` must see the fault, also if it takes long.
  const over = Promise.all([sleepUntil(endMs), health, readiness]).then(() => {
    isOver = true
  })
  const scene: Scene = {
    ...{ ...cast, load, delayLine: plan.delayLine, over },
    lasts: () => !isOver,
    note: (text) => void notes.push(text),
    violated: (text) => void violations.push(text),
    excuse(node) {
      excused.add(node)
      return () => void excused.delete(node)
    },
  }
  load.lookClosely()
  await Promise.all([fault(scene), over])
  await stage.links.heal()

  stage.log("trial", "the fault has ended")
  const healedMs = now()
  const isBack = (): Promise<boolean> => readPlacement(view).then(isInSync, () => false)
  await until("all replicas are in sync", isBack, recovery).catch(() => {})
  const inSyncMs = now() - healedMs
  await sleep(afterRecoveryMs)
  load.isPaused = true
  const waiting = (): CallKind[] => load.calls.waitingSince(now())
  await until("all calls have ended", () => waiting().length === 0, { withinMs: recovery.withinMs }).catch(() =>
    violations.push(`${waiting().join(", ")} still wait ${Math.round((now() - healedMs) / 1000)} s after the fault`),
  )
  stage.cluster.expectAlive()
  const gapsMs = Object.fromEntries(callKinds.map((kind) => [kind, load.calls.longestGapMs(kind, fromMs)]))
  const audit = await load.audit()
  return {
    gapsMs: { ...(gapsMs as Measured["gapsMs"]), jobs: load.calls.longestStandstillMs("jobs", fromMs) },
    oneJobMs: gapsMs.jobs!,
    healthyWriteMs: load.calls.medianMs("writers", fromMs - healthyMs, fromMs),
    lateWriteMs: load.calls.medianMs("writers", lateMs, endMs),
    inSyncMs,
    health: await health,
    readiness: (await readiness).join(" "),
    removed: [...removed],
    acknowledged: audit.acknowledged,
    notes,
    violations: [...violations, ...audit.violations],
  }
}

async function hang(): Promise<never> {
  await sleep(plan.faultMs + overheadMsMax)
  throw new Error(`the trial has not ended within ${Math.round(process.uptime())} s`)
}

const stage = await Stage.create(plan, row.needs === "host names")
const outcome: Outcome = await Promise.race([measure(stage), hang()]).catch((error: Error) => {
  stage.log("trial", error.stack ?? String(error))
  return { failure: error.message }
})
stage.logNodes()
process.stdout.write(`${JSON.stringify(outcome)}\n`, () => process.exit(0))
