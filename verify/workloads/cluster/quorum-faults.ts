/**
 * A fault of the metadata quorum: all controllers start together, and one of them was stopped when the others committed
 * records.
 *
 * There is no leader then, so the controller that is behind is often the first to ask for votes. It must not get any.
 */
import type { SeededRandom } from "../../../src/core/sim/random.js"
import type { World } from "../../../src/core/sim/world.js"
import type { End, Hands } from "./partition-faults.js"

export async function controllerMissesNews(
  { members, takeDown }: Hands,
  random: SeededRandom,
  world: World,
  goesOn: () => boolean,
): Promise<void> {
  const [behind, ...others] = random.shuffle(members.filter(({ spec }) => spec.isController))
  if (behind === undefined || others.length < 2) return
  const power = random.chance(0.3)
  const ends: End[] = [takeDown([behind], power)]
  await world.sleep(random.between(500, 5000))
  if (goesOn()) ends.push(takeDown(others, power))
  await world.sleep(random.between(1, 200))
  for (const end of ends) end()
}
