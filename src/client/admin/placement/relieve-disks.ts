/** Moves replicas from disks that are nearly full to disks with spare room. */
import {
  type Broker,
  best,
  conflicts,
  countOn,
  freeShares,
  isSmall,
  keepsFree,
  mayMove,
  type Partition,
  replace,
} from "./layout.js"

/** Returns whether it has changed anything. */
export function relieveDisks(brokers: readonly Broker[]): boolean {
  let hasChanged = false
  for (const from of brokers.filter(({ disk }) => !keepsFree(disk, freeShares.nearlyFull))) {
    const { disk } = from
    const left = new Set(
      [...from.replicas.values()].flatMap((each) => [...each]).filter((each) => !isSmall(each, disk)),
    )
    while (left.size > 0 && !keepsFree(disk, freeShares.spare)) {
      const missingBytes = disk.totalBytes * freeShares.spare - disk.usableBytes
      const partition = best(left, ({ bytes }) => [Math.abs(bytes - missingBytes)])!
      left.delete(partition)
      const to = placeFor(partition, from, brokers)
      if (to === undefined) continue
      replace(partition, from, to)
      hasChanged = true
    }
  }
  return hasChanged
}

const placeFor = (partition: Partition, from: Broker, brokers: readonly Broker[]): Broker | undefined =>
  best(
    brokers.filter((to) => mayMove(partition, from, to) && keepsFree(to.disk, freeShares.spare, partition.bytes)),
    (to) => [conflicts(partition, to, from), countOn(to, partition.topic), to.load],
  )
