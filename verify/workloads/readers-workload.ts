/**
 * Tries each way to read with each event that it can meet, with default options, and compares it with one model.
 *
 * A seed chooses the reader and draws a story. A story that fails is shrunk to a few steps.
 */
import { SeededRandom } from "../../src/core/sim/random.js"
import { clientReaders } from "./readers/client-readers.js"
import { commandReaders } from "./readers/command-readers.js"
import { loadGatewayCode } from "./readers/gateway.js"
import { httpReaders } from "./readers/http-readers.js"
import { play } from "./readers/play.js"
import type { Reader } from "./readers/reader.js"
import { drawStory, type Story, shrink, storyOf, textOf } from "./readers/story.js"
import { streamReaders } from "./readers/stream-readers.js"
import { runSeed, type Workload } from "./workload.js"

export const readers: Readonly<Record<string, Reader>> = {
  ...clientReaders,
  ...httpReaders,
  ...streamReaders,
  ...commandReaders,
}

const names = Object.keys(readers)

/** Consecutive seeds give each reader its turn. So do the seeds that this workload gets among the others. */
export function storyOfSeed(seed: string): Story {
  const name = names[(Number(seed) + Math.floor(Number(seed) / names.length)) % names.length]!
  return drawStory(name, readers[name]!, new SeededRandom(seed).fork("story"))
}

function workloadOf(storyFor: (seed: string) => Story): Workload {
  return {
    name: "readers",
    load: loadGatewayCode,
    prepare(seed) {
      const story = storyFor(seed)
      const reader = readers[story.reader]
      if (reader === undefined) throw new Error(`there is no reader "${story.reader}"; use ${names.join(", ")}`)
      // The broker of `createBroker` has no latency, so a reader can overtake the markers of a commit there.
      const isInstant = new SeededRandom(seed).fork("world").chance(0.5)
      const network = isInstant ? { latencyNs: { least: 0, spread: 0 } } : {}
      return {
        options: { story: textOf(story), isInstant },
        world: { network },
        run: (world) => play(world, story, reader),
      }
    },
    async explain(seed) {
      const messageOf = async (story: Story): Promise<string | undefined> =>
        (
          (
            await runSeed(
              workloadOf(() => story),
              seed,
            )
          ).error as Error | undefined
        )?.message
      const ruleOf = (message: string | undefined): string | undefined => message?.split(":")[0]
      const rule = ruleOf(await messageOf(storyFor(seed)))
      const shrunk = await shrink(storyFor(seed), async (story) => ruleOf(await messageOf(story)) === rule)
      return `shrunk: --seed ${seed} --story "${textOf(shrunk)}"\n  ${await messageOf(shrunk)}`
    },
  }
}

export const readersWorkload: Workload = workloadOf(storyOfSeed)

/** Plays this story with any seed, which then only decides the timing. */
export const storyWorkload = (text: string): Workload => workloadOf(() => storyOf(text))
