/** Writes the numbers 0, 1, 2 and so on while faults happen, and compares a copy with them. */
import { setTimeout as sleep } from "node:timers/promises"
import { expect, expectEqual } from "../work.js"

const numbersPerWrite = 20
const pauseMs = 100

export interface Copying {
  write(numbers: readonly number[]): Promise<unknown>
  /** Resolves when a reader of committed records has received this number from the copy. */
  arrived(number: number): Promise<unknown>
  readonly faults: readonly (() => Promise<unknown>)[]
}

/** A new number must arrive before and after each fault. Resolves with their count when the last has arrived. */
export async function writeDuringFaults({ write, arrived, faults }: Copying): Promise<number> {
  let written = 0
  let isWriting = true
  const keepWriting = async (): Promise<void> => {
    for (; isWriting; await sleep(pauseMs)) {
      written += numbersPerWrite
      await write(Array.from({ length: numbersPerWrite }, (_, index) => written - numbersPerWrite + index))
    }
  }
  const causeFaults = async (): Promise<void> => {
    try {
      await arrived(written)
      for (const fault of faults) {
        await fault()
        await arrived(written)
      }
    } finally {
      isWriting = false
    }
  }
  await Promise.all([keepWriting(), causeFaults()])
  await arrived(written - 1)
  return written
}

/** Throws unless `copy` is 0, 1, 2 and so on, with `count` numbers. */
export function expectEachOnce(copy: readonly number[], count: number, what: string): void {
  const wrong = copy.findIndex((number, index) => number !== index)
  expect(wrong < 0, `${what}: found ${copy[wrong]} in the place of ${wrong}`)
  expectEqual(copy.length, count, `${what}: records`)
}
