/** The page of one topic. It has only the tabs that the user may see. */
import { useState } from "preact/hooks"
import { isValidTopicName } from "../../../../../core/base/ids.js"
import type { DescribedTopic } from "../../../shared/topics.js"
import { Action } from "../../kit/action.js"
import { refreshMs, useCall } from "../../kit/api.js"
import { Command, useOttla } from "../../kit/command.js"
import { bytesText, countText } from "../../kit/format.js"
import { Empty, Facts, Loaded, Page, Tabs } from "../../kit/layout.js"
import { href } from "../../kit/router.js"
import { TieredPartitions } from "../brokers/tiers.js"
import { TopicCharts } from "../charts/topic-charts.js"
import { TopicGroups } from "../groups/topic-groups.js"
import { TopicRecords } from "../records/records.js"
import { TopicSchemas } from "../schemas/topic-schemas.js"
import { ResourceAcls } from "../security/resource-acls.js"
import { Settings } from "../settings/settings.js"
import { CreateTopic } from "./create-topic.js"
import { Partitions } from "./partitions.js"
import { Health, offsetsNote, retentionText } from "./parts.js"
import { TopicActions } from "./topic-actions.js"

function Missing({ name }: { readonly name: string }) {
  const ottla = useOttla()
  const isValid = isValidTopicName(name)
  const mayCreate = useCall("topics.list", isValid ? {} : undefined).data?.mayCreate === true
  return (
    <Empty title="This topic does not exist">
      <p>
        Choose one in the <a href={href(["topics"])}>list of topics</a>
        {mayCreate ? ", or create it:" : "."}
      </p>
      {mayCreate && <Command line={ottla(["topic", "create"], [name])} />}
      <div class="row">
        <Action id="create" title="Create topic" button="primary" isAllowed={mayCreate}>
          <CreateTopic initialName={name} />
        </Action>
      </div>
    </Empty>
  )
}

function Topic({ topic }: { readonly topic: DescribedTopic }) {
  const { name, may } = topic
  const usage = useCall("topics.usage", { name }, refreshMs).data?.rows[0]
  return (
    <>
      <Facts
        facts={{
          Health: <Health topic={topic} />,
          Partitions: countText(topic.partitions),
          Replicas: topic.replicas,
          Offsets: <span title={offsetsNote}>{countText(usage?.records)}</span>,
          Size: bytesText(usage?.bytes),
          Cleanup: usage?.cleanupPolicy ?? "–",
          Retention: retentionText(usage),
          Id: <span class="mono">{topic.id}</span>,
        }}
      />
      <Tabs
        tabs={{
          ...(may.read && { Records: () => <TopicRecords topic={name} /> }),
          Partitions: () => <Partitions topic={name} mayRead={may.read} />,
          Groups: () => <TopicGroups topic={name} />,
          Charts: () => <TopicCharts topic={name} />,
          ...(may.describeConfigs && { Settings: () => <Settings type="topic" name={name} /> }),
          "Tiered storage": () => <TieredPartitions topic={name} />,
          Schema: () => <TopicSchemas topic={name} />,
          ACLs: () => <ResourceAcls type="topic" name={name} />,
        }}
      />
    </>
  )
}

export function TopicPage({ name }: { readonly name: string }) {
  const result = useCall("topics.describe", { name }, refreshMs)
  // A list of records is read once, so it starts again when records are deleted.
  const [trims, setTrims] = useState(0)
  return (
    <Page
      kind="Topic"
      title={name}
      actions={result.data && <TopicActions topic={result.data} onTrimmed={() => setTrims(trims + 1)} />}
    >
      <Loaded result={result}>
        {(topic) => (topic === null ? <Missing name={name} /> : <Topic key={`${topic.id} ${trims}`} topic={topic} />)}
      </Loaded>
    </Page>
  )
}
