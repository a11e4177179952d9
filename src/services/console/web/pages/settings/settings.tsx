/** Shows the settings of a topic or a broker, the changed ones first. */
import { useMemo } from "preact/hooks"
import type { Setting, SettingSource, SettingsOwner } from "../../../shared/settings.js"
import { Action, Dialog, useMayChange } from "../../kit/action.js"
import { useCall } from "../../kit/api.js"
import { Checkbox } from "../../kit/fields.js"
import { Badge, Empty, Facts, Loaded } from "../../kit/layout.js"
import { hrefWith, setParams, useParam } from "../../kit/router.js"
import { type Column, Table } from "../../kit/table.js"
import { ChangeSetting, ResetSetting, scopeTexts } from "./change-setting.js"
import { valueText } from "./readable.js"

const sourceTexts: Readonly<Record<SettingSource, string>> = {
  ...scopeTexts,
  file: "broker's file",
  default: "default",
}

const shownValue = ({ name, value, isSecret }: Setting): string => (isSecret ? "(secret)" : valueText(name, value))
const shownDefault = ({ name, inherited }: Setting): string => valueText(name, inherited)

function Buttons({ setting }: { readonly setting: Setting }) {
  const button = (verb: string) => (
    <button
      type="button"
      class="quiet"
      aria-label={`${verb} ${setting.name}`}
      onClick={() => setParams({ action: `${verb.toLowerCase()}:${setting.name}` })}
    >
      {verb}
    </button>
  )
  return (
    <>
      {setting.readOnlyBecause === null ? (
        button("Change")
      ) : (
        <span class="muted" title={setting.readOnlyBecause}>
          read-only{" "}
        </span>
      )}
      {setting.stored !== null && button("Reset")}
    </>
  )
}

function columnsOf(type: SettingsOwner["type"], mayChange: boolean): Column<Setting>[] {
  const actions: Column<Setting> = {
    title: "Actions",
    width: 11.5,
    show: (setting) => <Buttons setting={setting} />,
  }
  return [
    {
      title: "Name",
      width: type === "topic" ? 18 : 24,
      value: ({ name }) => name,
      show: ({ name }) => <a href={hrefWith({ setting: name })}>{name}</a>,
    },
    { title: "Value", width: 12, value: ({ value }) => value, show: shownValue },
    {
      title: "Source",
      width: 8,
      value: ({ source }) => sourceTexts[source],
      show: ({ source }) => (source === "default" ? source : <Badge>{sourceTexts[source]}</Badge>),
    },
    { title: "Default", width: 12, value: ({ inherited }) => inherited, show: shownDefault },
    ...(mayChange ? [actions] : []),
    { title: "Description", value: ({ description }) => description },
  ]
}

/** A row has one line, so long values and descriptions need more space. */
function Details({ setting }: { readonly setting: Setting }) {
  return (
    <Dialog title={setting.name} onClose={() => setParams({ setting: undefined })}>
      <Facts
        facts={{ Value: shownValue(setting), Source: sourceTexts[setting.source], Default: shownDefault(setting) }}
      />
      <p>{setting.description}</p>
      {setting.readOnlyBecause !== null && <p class="muted">It is read-only here: {setting.readOnlyBecause}.</p>}
      {setting.isStoredIgnored && (
        <p class="muted">The broker does not use the value that is stored for {scopeTexts[setting.stored!]}.</p>
      )}
    </Dialog>
  )
}

export function Settings({ type, name }: SettingsOwner) {
  const owner = { type, name }
  const result = useCall("settings.list", owner)
  const all = result.data?.settings
  const mayChange = useMayChange(result.data?.mayChange === true)
  const [changed, setChanged] = useParam("changed")
  const [action] = useParam("action")
  const [described] = useParam("setting")
  const columns = useMemo(() => columnsOf(type, mayChange), [type, mayChange])
  const rows = useMemo(() => {
    const rank = ({ source, stored }: Setting) => (stored === type ? 0 : source === "default" ? 2 : 1)
    return (all ?? []).filter((each) => changed === "" || rank(each) < 2).sort((a, b) => rank(a) - rank(b))
  }, [all, type, changed])
  const edited = all?.find((each) => each.name === action.replace(/^\w+:/, ""))
  const detailed = all?.find((each) => each.name === described)
  return (
    <Loaded result={result}>
      {() => (
        <>
          <Table
            label="settings"
            id="settings"
            rows={rows}
            columns={columns}
            keyOf={(each) => each.name}
            tools={
              <Checkbox label="Only changed" value={changed !== ""} onChange={(is) => setChanged(is ? "1" : "")} />
            }
            empty={<Empty title="All settings have their default">Clear "Only changed" to see them.</Empty>}
          />
          {detailed && <Details setting={detailed} />}
          {edited && mayChange && (
            <>
              <Action id={`change:${edited.name}`} title="Change a setting" button="none">
                <ChangeSetting owner={owner} setting={edited} />
              </Action>
              <Action id={`reset:${edited.name}`} title="Reset a setting" button="none">
                <ResetSetting owner={owner} setting={edited} />
              </Action>
            </>
          )}
        </>
      )}
    </Loaded>
  )
}
