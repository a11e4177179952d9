import { test } from "node:test"
import { World } from "../../../src/core/sim/world.js"
import { allPartitions as all, checkPlaces, type PlacesOptions } from "./places.js"
import { JobsSite } from "./site.js"

const usual = { brokers: 1, budgetJobs: 0, workers: 1, concurrency: 8, slow: all, quick: all, quickMs: 40 }

const cases: Record<string, Partial<PlacesOptions & { brokers: number; budgetJobs: number }>> = {
  "in one partition": { slow: [0], quick: [0] },
  "in six partitions, with three workers": { workers: 3, concurrency: 4 },
  "if each has its own partitions": { slow: [0, 1, 2, 3, 4], quick: [5], workers: 2 },
  "if workers could fetch ahead": { workers: 2, concurrency: 4, quickMs: 0 },
  "on three brokers": { brokers: 3, workers: 2 },
  "if only one of three brokers has the quick one": { brokers: 3, quick: [0] },
  "if each has its own broker": { brokers: 3, slow: [1], quick: [0], concurrency: 2 },
  "on three brokers, if each worker has one place": {
    brokers: 3,
    slow: [1, 2],
    quick: [0],
    workers: 8,
    concurrency: 1,
  },
  "on three brokers, if workers could fetch ahead": {
    brokers: 3,
    slow: [1, 2],
    quick: [0],
    workers: 2,
    concurrency: 4,
    quickMs: 0,
  },
  "beyond the budget, in one partition": { budgetJobs: 50, slow: [0], quick: [0], workers: 2, quickMs: 20 },
  "beyond the budget, in six partitions": { budgetJobs: 50, workers: 2, quickMs: 20 },
}

for (const [name, given] of Object.entries(cases))
  test(`a slow tenant has all places alone, and shares them with a quick one, ${name}`, async () => {
    const options = { ...usual, ...given }
    const world = new World("1")
    await world.run(async () => {
      const { brokers, budgetJobs } = options
      const budget = budgetJobs > 0 ? "tiny" : "usual"
      const site = new JobsSite(world, { brokers, faults: "calm", budget, tinyBudgetJobs: budgetJobs })
      await site.cluster.start()
      await checkPlaces(world, site, options)
    })
  })
