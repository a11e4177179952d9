/** The actions of a group's page, and the forms that delete a group or its offsets of a topic. */
import { useState } from "preact/hooks"
import type { Commit, DeletedGroup, Group } from "../../../shared/groups.js"
import { Action, PreviewForm } from "../../kit/action.js"
import { useOttla } from "../../kit/command.js"
import { Select } from "../../kit/fields.js"
import { Note } from "../../kit/layout.js"
import { href, navigate } from "../../kit/router.js"
import { type Column, Rows } from "../../kit/table.js"
import { placeColumns, placeKey } from "./group-tabs.js"
import { option, useKafkaTool } from "./kafka-tool.js"
import { MoveOffsets, membersObstacle } from "./move-offsets.js"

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

const commitColumns: readonly Column<Commit>[] = [
  ...placeColumns,
  { title: "Offset", value: ({ offset }) => offset, isNumber: true },
]

const Commits = ({ rows }: { readonly rows: readonly Commit[] }) =>
  rows.length === 0 ? null : <Rows label="Deleted offsets" rows={rows} columns={commitColumns} keyOf={placeKey} />

function DeleteOffsets({ group, topics }: Props & { readonly topics: readonly string[] }) {
  const isRead = (name: string) => group.partitions.some((each) => each.topic === name && each.memberId !== null)
  const [topic, setTopic] = useState(() => topics.find((name) => !isRead(name)) ?? topics[0]!)
  const tool = useKafkaTool(group.type === "share" ? "share-groups" : "consumer-groups")
  return (
    <PreviewForm
      action="groups.deleteOffsets"
      input={{ group: group.id, topic }}
      submit="Delete the offsets"
      command={tool(["--delete-offsets", option("group", group.id), option("topic", topic)])}
      confirm={topic}
      obstacle={isRead(topic) ? "Members of the group read this topic. Stop them first." : undefined}
      show={({ state }) => <Commits rows={state} />}
      done={() => `The offsets of ${topic} were deleted.`}
    >
      <Select label="Topic" value={topic} onChange={setTopic} options={topics} />
      <p>The records stay. A member that reads the topic again starts as its setting auto.offset.reset says.</p>
    </PreviewForm>
  )
}

function Deleted({ type, offsets, retryTopics, redriveOwner }: DeletedGroup) {
  return (
    <>
      <p>
        This deletes the group with {type === "share" ? "the state of all its jobs" : "all its committed offsets"}. The
        records stay.
      </p>
      {retryTopics.length > 0 && (
        <Note tone="warn">
          It also deletes {retryTopics.join(", ")}, with the copies of the jobs that were sent back.
        </Note>
      )}
      {redriveOwner !== null && (
        <Note tone="warn">
          These offsets mark the closed dead letters of {redriveOwner}. If a redrive had no right to its topic for
          progress, its letters are open again.
        </Note>
      )}
      <Commits rows={offsets} />
    </>
  )
}

function DeleteGroup({ group }: Props) {
  return (
    <PreviewForm
      action="groups.delete"
      input={{ group: group.id }}
      submit="Delete the group"
      command={useOttla()(["group", "delete"], [group.id])}
      confirm={group.id}
      obstacle={membersObstacle(group)}
      show={({ state }) => <Deleted {...state} />}
      done={(_, { state: { retryTopics } }) => ({
        text: `The group ${group.id} was deleted${retryTopics.length > 0 ? `, with ${retryTopics.join(", ")}` : ""}.`,
        leave: () => navigate(href(["groups"])),
      })}
    />
  )
}
