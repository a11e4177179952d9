/** Makes the ids of a queue's members. They show a redrive that a member skips the copies for other groups. */
import type { Env } from "../../core/env/env.js"

/** The digit is a version. */
const prefix = "ottla1"

/** Apache Kafka needs the form of a UUID. */
export const newMemberId = ({ random }: Env): string => prefix + random.uuid().slice(prefix.length)

export const isOwnMemberId = (memberId: string): boolean => memberId.startsWith(prefix)
