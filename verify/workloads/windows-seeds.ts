/** Chooses the seeds whose disks have the rules of Windows for open files. */
import { SeededRandom } from "../../src/core/sim/random.js"
import type { WindowsOptions } from "../../src/core/sim/windows-rules.js"
import type { World } from "../../src/core/sim/world.js"

const windowsChance = 0.15

export const windowsOf = ({ seed }: World): WindowsOptions | undefined =>
  new SeededRandom(`windows ${seed}`).chance(windowsChance) ? { heldChance: 0.05 } : undefined
