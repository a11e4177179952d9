/** Lists the jobs of `npm run soak`: the searches that take a new seed each time. */

/** Returns the arguments for Node. */
export type Job = (seed: string, blockSeconds?: string) => readonly string[]

/** Most jobs take about this time, so that a short call runs several. */
const seconds = "240"

const built = (program: string, ...args: string[]): string[] => [
  "--enable-source-maps",
  `build/${program}/main.js`,
  ...args,
]
const loop =
  (...args: string[]): Job =>
  (seed) =>
    built("compat", ...args, "--seed", seed)

export const searches: Readonly<Record<string, Job>> = {
  simulation: (seed, own = seconds) => built("verify/simulate", "--seconds", own, "--from", seed, "--failures", "50"),
  fuzz: (seed) => built("verify/fuzz", "--seconds", seconds, "--seed", seed),
  "kill-loop": loop("kill-loop", "--rounds", "40"),
  "cluster-kill-loop": loop("cluster-kill-loop", "--seconds", seconds),
  "streams-kill-loop": loop("streams-kill-loop"),
  "power-cut": loop("power-cut"),
  "replica-kill-loop": loop("kill-loop", "--nodes", "3", "--rounds", "20"),
  "cluster-power-cut": loop("cluster-power-cut", "--seconds", seconds),
  "replica-power-cut": loop("power-cut", "--nodes", "3", "--cuts", "10"),
  "copier-kill-loop": loop("copier-kill-loop", "--kills", "20"),
  "java-streams-kill-loop": loop("java-streams-kill-loop", "--kills", "10"),
  "tiered-kill-loop": loop("tiered-kill-loop", "--rounds", "10"),
}

export function jobNamed(name: string): Job {
  const [, workload] = name.split("/")
  return workload === undefined
    ? searches[name]!
    : (seed) => built("verify/simulate", "--workload", workload, "--seed", seed)
}
