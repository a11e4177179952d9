/** The actions of a group's page, and the forms that delete a group or its offsets of a topic. */
import { useState } from "preact/hooks"
import type { Group } from "../../../shared/groups.js"
import { Action, ActionForm } from "../../kit/action.js"
import { call } from "../../kit/api.js"
import { useOttla } from "../../kit/command.js"
import { Select } from "../../kit/fields.js"
import { Note } from "../../kit/layout.js"
import { href, navigate } from "../../kit/router.js"
import { option, useKafkaTool } from "./kafka-tool.js"
import { MoveOffsets, StopMembers } from "./move-offsets.js"

interface Props {
  readonly group: Group
}

export function GroupActions({ group }: Props) {
  const topics = [...new Set(group.partitions.filter(({ committed }) => committed !== null).map(({ topic }) => topic))]
  return (
    <>
      <Action id="move" title="Move offsets" isAllowed={group.mayMoveOffsets} button="primary" isWide>
        <MoveOffsets group={group} />
      </Action>
      <Action
        id="delete-offsets"
        title="Delete offsets"
        isAllowed={group.mayDelete && group.jobs === null && topics.length > 0}
      >
        <DeleteOffsets group={group} topics={topics} />
      </Action>
      <Action
        id="delete"
        title={group.type === "share" ? "Delete queue" : "Delete group"}
        isAllowed={group.mayDelete}
        button="danger"
      >
        <DeleteGroup group={group} />
      </Action>
    </>
  )
}

function DeleteOffsets({ group, topics }: Props & { readonly topics: readonly string[] }) {
  const isRead = (name: string) => group.partitions.some((each) => each.topic === name && each.memberId !== null)
  const [topic, setTopic] = useState(() => topics.find((name) => !isRead(name)) ?? topics[0]!)
  const tool = useKafkaTool(group.type === "share" ? "share-groups" : "consumer-groups")
  return (
    <ActionForm
      submit="Delete the offsets"
      command={tool(["--delete-offsets", option("group", group.id), option("topic", topic)])}
      confirm={topic}
      isDisabled={isRead(topic)}
      run={async () => {
        await call("groups.deleteOffsets", { group: group.id, topic })
        return `The offsets of ${topic} were deleted.`
      }}
    >
      <Select label="Topic" value={topic} onChange={setTopic} options={topics} />
      <p>The records stay. A member that reads the topic again starts as its setting auto.offset.reset says.</p>
      {isRead(topic) && <Note tone="warn">Members of the group read this topic. Stop them first.</Note>}
    </ActionForm>
  )
}

function DeleteGroup({ group }: Props) {
  return (
    <ActionForm
      submit="Delete the group"
      command={useOttla()(["group", "delete"], [group.id], ["--yes"])}
      confirm={group.id}
      isDisabled={group.state !== "Empty"}
      run={async () => {
        await call("groups.delete", { group: group.id })
        return { text: `The group ${group.id} was deleted.`, leave: () => navigate(href(["groups"])) }
      }}
    >
      <p>
        This deletes the group with {group.type === "share" ? "the state of all its jobs" : "all its committed offsets"}
        . The records stay.
      </p>
      <StopMembers group={group} />
    </ActionForm>
  )
}
