// The releases and sites of a hub.
import { useMemo, useState } from "preact/hooks";
import { useAsk, useTick } from "../api/ask";
import { holon } from "../api/http";
import { asked, questions } from "../model/apps";
import {
  backupTime,
  commitsOf,
  countStates,
  matching,
  nodesOf,
  noteOf,
  shareOf,
  shortCommit,
  today,
  worstReleases,
  worstSites,
} from "../model/sites";
import type { Fleet, Release, Share, Site, Wave } from "../model/sites";
import { all, hubOf, localTime } from "../model/view";
import type { View } from "../model/view";
import { capital, list } from "../model/words";
import { Badge, Commands, Empty, Heading, Panel, Problem, Table, linkTo } from "../parts/common";
import type { Column, PageProps } from "../parts/common";
import { Problems } from "../parts/problems";
import { Ago, Hold, Word } from "../parts/sites";
import { SitePage } from "./site";

/** An answer has every report, so a large fleet is asked for less often. */
const restMillis = (sites: number) => Math.max(5000, 10 * sites);

const number = (n: number) => n.toLocaleString("en");

function Waves({ view, release, changed }: { view: View; release: Release; changed: () => void }) {
  const counts = ["current", "updating", "failed", "silent"] as const;
  return (
    <Panel
      title={`Release ${release.name}`}
      aside={
        <div class="row">
          <Word word={release.state} />
          <Hold view={view} resource="releases" of={release} done={changed} />
        </div>
      }
    >
      {release.message && <p class="note">{capital(release.message)}</p>}
      <Problem text={release.error && `The hub cannot ask its repository: ${release.error}`} />
      <Table
        label={`Waves of ${release.name}`}
        items={release.waves ?? []}
        columns={[
          { head: "Wave", class: "said", cell: (wave) => <b>{wave.name}</b> },
          {
            head: "Commit",
            cell: (wave) => (
              <>
                {wave.commit ? <code>{shortCommit(wave.commit)}</code> : <small>none yet</small>}{" "}
                {wave.halted && <Word word="halted" />}
              </>
            ),
          },
          { head: "Sites", class: "number tenth", cell: (wave) => number(wave.sites) },
          ...counts.map((count) => ({
            head: capital(count),
            class: "number tenth",
            cell: (wave: Wave) => wave[count] > 0 && number(wave[count]),
          })),
        ]}
      />
    </Panel>
  );
}

/** Only what is amiss stands out. */
const share = (of?: Share) => (of?.tone ? <Badge tone={of.tone}>{of.text}</Badge> : of?.text);

function columnsOf(view: View): Column<Site>[] {
  return [
    {
      head: "Site",
      cell: (site) => (
        <a href={linkTo({ page: "sites", of: site.name })}>
          <b>{site.name}</b>
        </a>
      ),
    },
    { head: "State", cell: (site) => <Word word={site.state} /> },
    { head: "Commit", cell: (site) => commitsOf(site).length > 0 && <code>{list(commitsOf(site), 3)}</code> },
    { head: "Version", cell: ({ report }) => report?.versions && <span class="clipped">{report.versions.join(", ")}</span> },
    { head: "Nodes", class: "brief", cell: (site) => share(nodesOf(site)) },
    ...asked.map((question) => ({
      head: questions[question].name,
      class: "brief",
      cell: (site: Site) => share(shareOf(site, question)),
    })),
    {
      head: "Last backup",
      class: "brief",
      cell: (site) => {
        const time = backupTime(today(site));
        return time !== undefined && <Ago time={time - view.skew} />;
      },
    },
    { head: "Heard", class: "brief", cell: (site) => site.lastHeard && <Ago time={localTime(view, site.lastHeard)} /> },
    {
      head: "Message",
      class: "said",
      cell: (site) => {
        const note = noteOf(site);
        if (note) return <span class="clipped">{capital(note)}</span>;
        return site.state === "silent" && <small>Nothing is known of its applications</small>;
      },
    },
  ];
}

interface Filter {
  query: string;
  state?: string;
}

function List({ view, sites, filter, set }: { view: View; sites: Site[]; filter: Filter; set: (filter: Filter) => void }) {
  const sorted = useMemo(() => worstSites(sites), [sites]);
  const found = useMemo(() => matching(sorted, filter.query), [sorted, filter.query]);
  const counts = countStates(found);
  // The chosen state keeps its button when its last site leaves it, or it could not be switched off.
  if (filter.state && !counts.some(([state]) => state === filter.state)) counts.push([filter.state, 0]);
  const shown = found.filter(({ state }) => !filter.state || state === filter.state);
  return (
    <Panel
      title="Sites"
      aside={
        <input
          type="search"
          aria-label="Filter"
          placeholder="Name, label or state"
          value={filter.query}
          onInput={(e) => set({ ...filter, query: e.currentTarget.value })}
        />
      }
    >
      <div class="row states" role="group" aria-label="States">
        {counts.map(([state, count]) => (
          <button
            key={state}
            aria-pressed={state === filter.state}
            onClick={() => set({ ...filter, state: state === filter.state ? undefined : state })}
          >
            {number(count)} {state}
          </button>
        ))}
      </div>
      {shown.length === 0 ? (
        <p class="note">No site matches.</p>
      ) : (
        <div class="sites">
          <Table label="Sites" items={shown} rowKey={(site) => site.name} columns={columnsOf(view)} />
        </div>
      )}
    </Panel>
  );
}

function NoSites({ title }: { title: string }) {
  return (
    <Empty title={title}>
      <Commands
        lines={{ "holon site add NAME": "here, on the hub", "holon site join TOKEN": "in the cluster that is to report" }}
      />
    </Empty>
  );
}

export function Sites({ view, route }: PageProps) {
  const hub = hubOf(view);
  const [changes, setChanges] = useState(0);
  const [filter, setFilter] = useState<Filter>({ query: "" });
  const tick = useTick(!!hub && restMillis(hub.sites));
  const { value, error } = useAsk<Fleet>(view.node, hub && `${holon}/fleet`, [tick, changes, hub]);
  const changed = () => setChanges((count) => count + 1);
  const site = value?.sites.find(({ name }) => name === route.of);
  if (site) return <SitePage key={site.name} view={view} site={site} changed={changed} />;
  // These say what to do. The others only repeat a row.
  const problems = all(view.problems).filter(({ reason }) => reason === "HubRestored" || reason === "SiteClaimedTwice");
  return (
    <>
      <Heading title="Sites" lead="The clusters that report to this one, the worst first. Choose one for its last report." />
      {!hub && <NoSites title="This cluster has no sites that you may list" />}
      <Problem text={error && `${view.node} does not say how the sites stand: ${error}`} />
      {hub && !value && !error && <p class="note">Asking {view.node}…</p>}
      {value && (
        <>
          <Problem text={route.of && `${view.node} knows no site ${route.of}.`} />
          <Problems view={view} problems={problems} />
          {worstReleases(value.releases).map((release) => (
            <Waves key={release.name} view={view} release={release} changed={changed} />
          ))}
          {value.sites.length === 0 ? (
            <NoSites title="No sites yet" />
          ) : (
            <List view={view} sites={value.sites} filter={filter} set={setFilter} />
          )}
        </>
      )}
    </>
  );
}
