/**
 * Runs trials side by side, each in namespaces of its own.
 *
 * The start of a cluster needs much CPU time. So the clusters of a wave start one after the other, and all measure when
 * the last one has settled.
 */
import { rmSync } from "node:fs"
import { RunningTool } from "../../verify/harness/running-tool.js"
import { startIsolated } from "../production/isolation.js"
import { SmallFileSystem } from "../resources/small-file-system.js"
import { temporaryDirectory } from "../work.js"
import { rows } from "./rows.js"
import { nodeIds } from "./stage.js"
import type { Outcome } from "./table.js"
import type { Plan } from "./trial.js"

export type TrialPlan = Omit<Plan, "directories">

interface Trial {
  /** Resolves when the trial has printed this line, or has ended. */
  reached(line: "started" | "settled"): Promise<unknown>
  measure(): Promise<Outcome>
}

const ext4Size = "256M"

async function startTrial(plan: TrialPlan): Promise<Trial> {
  const { needs, isHeavy } = rows.get(plan.row)!
  // This process mounts them, because it must thaw them if the trial is killed.
  const disks = await Promise.all(needs === "ext4" ? nodeIds.map(() => SmallFileSystem.mount("ext4", ext4Size)) : [])
  const folders = isHeavy ? nodeIds.map(() => temporaryDirectory("partial")) : []
  const paths = [...disks.map(({ path }) => path), ...folders]
  const complete: Plan = { ...plan, directories: paths.length > 0 ? paths : undefined }
  rmSync(plan.logFile, { force: true })
  const trial = new RunningTool(plan.row, startIsolated("partial/trial.js", complete, { detached: true }))
  trial.child.stdin!.on("error", () => {})
  return {
    reached: (line) => trial.printed(new RegExp(`^${line}$`, "m")).catch(() => {}),
    async measure() {
      trial.child.stdin!.end()
      const code = await trial.ended()
      for (const disk of disks) disk.unmount()
      for (const folder of folders) rmSync(folder, { recursive: true })
      return code === 0 ? JSON.parse(trial.stdout.trimEnd().split("\n").at(-1)!) : { failure: trial.lastLines }
    },
  }
}

/** Puts at most `jobs` trials into a wave. A heavy one has a wave for itself. */
export function wavesOf(plans: readonly TrialPlan[], jobs: number): TrialPlan[][] {
  const heavy = plans.filter(({ row }) => rows.get(row)!.isHeavy)
  const light = plans.filter((plan) => !heavy.includes(plan))
  const waves: TrialPlan[][] = []
  while (light.length > 0) waves.push(light.splice(0, jobs))
  return [...waves, ...heavy.map((plan) => [plan])]
}

/** Resolves with the outcomes in the order of the plans. */
export async function runWave(plans: readonly TrialPlan[]): Promise<Outcome[]> {
  const trials: Trial[] = []
  for (const plan of plans) {
    trials.push(await startTrial(plan))
    await trials.at(-1)!.reached("started")
  }
  await Promise.all(trials.map((trial) => trial.reached("settled")))
  return Promise.all(trials.map((trial) => trial.measure()))
}
