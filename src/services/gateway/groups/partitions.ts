/** The places of records in the requests of a group. */
export interface Partition {
  readonly topic: string
  readonly partition: number
}

export interface Offset extends Partition {
  readonly offset: number
}

export const nameOf = ({ topic, partition }: Partition): string => `${topic}-${partition}`
