/** The page of one topic. */
import { Page, Tabs } from "../../kit/layout.js"
import { TopicCharts } from "../charts/topic-charts.js"
import { TopicGroups } from "../groups/topic-groups.js"
import { TopicRecords } from "../records/records.js"

export function TopicPage({ name }: { readonly name: string }) {
  return (
    <Page kind="Topic" title={name}>
      <Tabs
        tabs={{
          Records: () => <TopicRecords topic={name} />,
          Groups: () => <TopicGroups topic={name} />,
          Charts: () => <TopicCharts topic={name} />,
        }}
      />
    </Page>
  )
}
