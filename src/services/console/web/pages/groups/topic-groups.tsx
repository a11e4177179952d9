/** The tab of a topic with the groups that read it. */
import { GroupTable } from "./group-table.js"

export function TopicGroups({ topic }: { readonly topic: string }) {
  return <GroupTable topic={topic} />
}
