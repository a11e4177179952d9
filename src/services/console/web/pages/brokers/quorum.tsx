/** Shows the metadata quorum: its leader, voters and observers. */
import type { ClusterSummary, QuorumNode } from "../../../shared/cluster.js"
import { Command, useOttla } from "../../kit/command.js"
import { countText, durationText } from "../../kit/format.js"
import { Facts, Note, Section } from "../../kit/layout.js"
import { type Column, Rows } from "../../kit/table.js"

const columns: readonly Column<QuorumNode>[] = [
  { title: "Node", width: 6, value: ({ id }) => id },
  { title: "Role", width: 8, value: ({ role }) => role },
  { title: "Controller address", value: ({ address }) => address },
  { title: "End offset", isNumber: true, value: ({ endOffset }) => countText(endOffset) },
  { title: "Lag", isNumber: true, value: ({ lag }) => countText(lag) },
  {
    title: "Last fetch",
    isNumber: true,
    value: ({ role, silentMs }) => (role === "leader" || silentMs === null ? null : `${durationText(silentMs)} ago`),
  },
]

export function QuorumSection({ quorum }: Pick<ClusterSummary, "quorum">) {
  const ottla = useOttla()
  return (
    <Section title="Metadata quorum">
      {typeof quorum === "string" ? (
        <Note>{quorum}</Note>
      ) : (
        <>
          <Facts
            facts={{
              Leader: quorum.leader === null ? "none" : `Node ${quorum.leader}`,
              Epoch: quorum.epoch,
              "Committed up to": countText(quorum.highWatermark),
            }}
          />
          <Rows
            label="Nodes of the quorum"
            rows={quorum.nodes}
            columns={columns}
            keyOf={(node) => quorum.nodes.indexOf(node)}
          />
          <Command line={ottla(["cluster", "quorum"])} />
        </>
      )}
    </Section>
  )
}
