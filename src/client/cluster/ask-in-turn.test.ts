import assert from "node:assert/strict"
import { test } from "node:test"
import { simulate, type World } from "../../core/sim/world.js"
import { askInTurn, hostsInTurn } from "./ask-in-turn.js"

async function inWorld(story: (world: World) => Promise<void>): Promise<void> {
  await simulate(1, story)
}

/** A candidate is its place, the time that it takes, and whether it has a result. */
type Candidate = readonly [string, number, boolean]

const cases: readonly (readonly [string, number | undefined, readonly Candidate[], string])[] = [
  [
    "a failure leads to the next one at once",
    100,
    [
      ["a", 10, false],
      ["b", 10, true],
    ],
    "a b: b after 20",
  ],
  [
    "a silent one does not keep the next one waiting",
    100,
    [
      ["a", 900, true],
      ["b", 10, true],
    ],
    "a b: b after 110",
  ],
  [
    "the first one can still win",
    100,
    [
      ["a", 150, true],
      ["b", 900, true],
    ],
    "a b: a after 150",
  ],
  [
    "without patience each has its time",
    undefined,
    [
      ["a", 900, true],
      ["b", 10, true],
    ],
    "a: a after 900",
  ],
  [
    "one place is not asked twice at a time",
    100,
    [
      ["a", 900, true],
      ["a", 10, true],
    ],
    "a: a after 900",
  ],
  [
    "at most two are asked at a time",
    100,
    [
      ["a", 900, true],
      ["b", 900, true],
      ["c", 1, true],
    ],
    "a b: a after 900",
  ],
  [
    "all can fail",
    100,
    [
      ["a", 900, false],
      ["b", 10, false],
    ],
    "a b: undefined after 900",
  ],
]

for (const [name, patienceMs, candidates, expected] of cases)
  test(name, () =>
    inWorld(async (world) => {
      const { timers } = world.addNode("a").env
      const asked: string[] = []
      const found = await askInTurn(
        { timers, patienceMs },
        candidates,
        ([place]) => place,
        async ([place, ms, works]) => {
          asked.push(place)
          await world.sleep(ms)
          return works ? place : undefined
        },
      )
      assert.equal(`${asked.join(" ")}: ${found} after ${Math.round(world.nowMs / 10) * 10}`, expected)
    }),
  )

test("hosts take turns, and the brokers of one host keep their order", () => {
  const ordered = (names: string) => hostsInTurn(names.split(" "), (name) => name[0]!).join(" ")
  assert.deepEqual(["b2 b1 b3 a1 c1 a2", "a3 a1 a2"].map(ordered), ["b2 a1 c1 b1 a2 b3", "a3 a1 a2"])
})
