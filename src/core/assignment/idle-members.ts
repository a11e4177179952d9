/** Finds the members without a partition that could take one from a member with several. */

export interface LoadedMember {
  /** Its subscription. */
  readonly topics: readonly string[]
  readonly partitions: readonly { readonly topic: string }[]
}

export interface IdleMembers<Member> {
  readonly idle: readonly Member[]
  /** Of the members that could give one of them a partition, the one with the most. */
  readonly fullest: Member
}

/** Undefined: no assignor could give work to more members by moving a partition. */
export function needlesslyIdle<Member extends LoadedMember>(
  members: readonly Member[],
): IdleMembers<Member> | undefined {
  const full = members.filter(({ partitions }) => partitions.length > 1)
  const spare = new Set(full.flatMap(({ partitions }) => partitions.map(({ topic }) => topic)))
  const idle = members.filter(
    ({ partitions, topics }) => partitions.length === 0 && topics.some((each) => spare.has(each)),
  )
  if (idle.length === 0) return undefined
  const wanted = new Set(idle.flatMap(({ topics }) => topics))
  const fullest = full
    .filter(({ partitions }) => partitions.some(({ topic }) => wanted.has(topic)))
    .reduce((most, each) => (each.partitions.length > most.partitions.length ? each : most))
  return { idle, fullest }
}
