/**
 * Reports how long a broker needs from the start of its process to the first Metadata response, and its memory use
 * then. `systems.ts` measures both. Ottla's first release starts in turn with the other systems.
 */
import { buildRelease, releases } from "../../verify/promises/releases.js"
import { type Context, alternate, onFreshServer, reportFailure } from "../context.js"
import { inPhase } from "../measure.js"
import { median } from "../../verify/harness/statistics.js"
import { ottla, type System } from "../systems.js"

async function firstRelease(context: Context): Promise<System[]> {
  try {
    return [{ ...ottla(await buildRelease(releases[0]!)), title: "the first release" }]
  } catch (error) {
    reportFailure(context, "start, the first release", error)
    return []
  }
}

export async function start(context: Context): Promise<void> {
  const { samples } = context
  const release = context.onPhase === undefined ? await firstRelease(context) : []
  const run = async (system: System): Promise<void> => {
    // Reads the program into the page cache, and warms the memory that it takes.
    if (system.name === "ottla") await onFreshServer(context, system, async () => {})
    const observed = {
      ...system,
      start: (directory: string) => inPhase(context, { row: "start" }, () => system.start(directory)),
    }
    await onFreshServer(context, observed, async ({ startMs, startResidentBytes: resident }) => {
      if (release.includes(system)) return samples.add("start/release", "ottla", startMs)
      samples.add("start/time", system.name, startMs)
      samples.add("start/resident", system.name, resident === undefined ? undefined : resident / 1e6)
    })
  }
  await alternate(context, "start", run, [...release, ...context.systems])
  const ms = (id: string): number => median(samples.of(id, "ottla")) ?? Number.NaN
  samples.add("start/ratio", "ottla", ms("start/time") / ms("start/release"))
}
