/**
 * Parses the command line of `npm run bench`, and takes two missing options from environment variables.
 *
 * A wrong option is a `UsageError` with a message for the user. `broker.ts` checks the names of rows and groups.
 */
export class UsageError extends Error {
  override name = "UsageError"
}

export interface Options {
  /** Rows or groups to run. Empty: all. */
  readonly names: readonly string[]
  /** Number of runs of each system. Every figure is their median. */
  readonly runs: number
  /** The same for the group mission, which has many rows and long runs. */
  readonly missionRuns: number
  /** The duration of one run of an ordinary load or of the group mission. Undefined: each row has its own. */
  readonly seconds: number | undefined
  readonly quick: boolean
  /** Folder with Apache Kafka's jars in `libs/`. "none": run only Ottla. Undefined: download the jars. */
  readonly peer: string | undefined
  /**
   * Path of rdkafka_performance. "typescript": use `load-worker.ts`. Undefined: build rdkafka_performance, and use
   * `load-worker.ts` if that fails.
   */
  readonly generator: string | undefined
  /** Another built checkout, whose Ottla is measured. */
  readonly build: string | undefined
  /** The data of the brokers is in a new folder inside this one. */
  readonly data: string | undefined
  /** A remark that the report shows with the figures of this run. */
  readonly note: string | undefined
  /** False: bench/results.json and the pages stay as they are. */
  readonly writes: boolean
  /** Records a profile of Ottla in the selected rows. */
  readonly profiles: boolean
  /** Measures nothing, and writes the pages from bench/results.json and `rows.ts`. */
  readonly isPageOnly: boolean
}

export const usage = `npm run bench [-- names...] [--runs N] [--seconds S] [--quick] [--peer DIR|none] [--generator PATH|typescript] [--build DIR] [--data DIR] [--note TEXT] [--no-write] [--page-only] [--profile ROW]

--seconds    the duration of one run of an ordinary load or of the group mission; the figures are not stored
--quick      smaller loads and a shorter warm-up
--peer       the folder with the jars of Apache Kafka; none: Ottla runs alone
--build      measures the Ottla of another built checkout; the figures are not stored
--no-write   does not store the figures in bench/results.json and the pages
--page-only  writes the pages from the stored figures
--profile    shows where Ottla's time goes`

const switches = ["--quick", "--no-write", "--page-only", "--profile"]
const runsDefault = 5
const runsQuick = 3
const runsMission = 3

export function parseOptions(
  args: readonly string[],
  environment: Readonly<Record<string, string | undefined>>,
): Options {
  const names: string[] = []
  const given = new Map<string, string>()
  for (let index = 0; index < args.length; index++) {
    const argument = args[index]!
    if (switches.includes(argument)) given.set(argument, "")
    else if (["--runs", "--seconds", "--peer", "--generator", "--build", "--data", "--note"].includes(argument)) {
      const value = args[++index]
      if (value === undefined) throw new UsageError(`${argument} wants a value`)
      given.set(argument, value)
    } else if (argument.startsWith("-")) throw new UsageError(`there is no option ${argument}`)
    else names.push(argument)
  }
  const quick = given.has("--quick")
  const profiles = given.has("--profile")
  if (profiles && names.length === 0) throw new UsageError("--profile wants the name of a row or group")
  const runs = Number(given.get("--runs") ?? (profiles ? 1 : quick ? runsQuick : runsDefault))
  if (!Number.isInteger(runs) || runs < 1)
    throw new UsageError(`--runs wants a whole number, not ${given.get("--runs")}`)
  const seconds = given.has("--seconds") ? Number(given.get("--seconds")) : undefined
  if (seconds !== undefined && !(seconds > 0 && Number.isFinite(seconds)))
    throw new UsageError(`--seconds wants a positive number, not ${given.get("--seconds")}`)
  return {
    names,
    runs,
    missionRuns: given.has("--runs") ? runs : Math.min(runs, runsMission),
    seconds,
    quick,
    peer: profiles ? "none" : (given.get("--peer") ?? environment.OTTLA_KAFKA),
    generator: given.get("--generator") ?? environment.OTTLA_RDKAFKA_PERFORMANCE,
    build: given.get("--build"),
    data: given.get("--data"),
    note: given.get("--note"),
    writes: !given.has("--no-write") && !given.has("--build") && !profiles && seconds === undefined,
    profiles,
    isPageOnly: given.has("--page-only"),
  }
}
