/** Lists the pages of the console in the order of the navigation. */
import type { FunctionComponent } from "preact"
import { BrokerPage } from "./pages/brokers/broker.js"
import { BrokersPage } from "./pages/brokers/brokers.js"
import { GroupPage } from "./pages/groups/group.js"
import { GroupsPage } from "./pages/groups/groups.js"
import { MirrorPage } from "./pages/mirrors/mirror.js"
import { MirrorsPage } from "./pages/mirrors/mirrors.js"
import { OverviewPage } from "./pages/overview/overview.js"
import { QueuesPage } from "./pages/queues/queues.js"
import { SchemasPage } from "./pages/schemas/schemas.js"
import { SubjectPage } from "./pages/schemas/subject.js"
import { SecurityPage } from "./pages/security/security.js"
import { SqlPage } from "./pages/sql/sql.js"
import { TopicPage } from "./pages/topics/topic.js"
import { TopicsPage } from "./pages/topics/topics.js"
import { TransactionPage } from "./pages/transactions/transaction.js"
import { TransactionsPage } from "./pages/transactions/transactions.js"

export interface Section {
  readonly path: string
  readonly title: string
  /** The page at `#/PATH`. */
  readonly List: FunctionComponent
  /** The page at `#/PATH/NAME`. */
  readonly One?: FunctionComponent<{ readonly name: string }>
}

export const sections: readonly Section[] = [
  { path: "", title: "Overview", List: OverviewPage },
  { path: "topics", title: "Topics", List: TopicsPage, One: TopicPage },
  { path: "groups", title: "Groups", List: GroupsPage, One: GroupPage },
  { path: "queues", title: "Queues", List: QueuesPage, One: GroupPage },
  { path: "sql", title: "SQL", List: SqlPage },
  { path: "brokers", title: "Brokers", List: BrokersPage, One: BrokerPage },
  { path: "mirrors", title: "Mirrors", List: MirrorsPage, One: MirrorPage },
  { path: "schemas", title: "Schemas", List: SchemasPage, One: SubjectPage },
  { path: "transactions", title: "Transactions", List: TransactionsPage, One: TransactionPage },
  { path: "security", title: "Security", List: SecurityPage },
]
