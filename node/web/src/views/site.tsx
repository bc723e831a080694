// The last report of one site.
import { asked, questions } from "../model/apps";
import { backupTime, labelsOf, shortCommit, today } from "../model/sites";
import type { Report, Site } from "../model/sites";
import { localTime } from "../model/view";
import type { View } from "../model/view";
import { capital } from "../model/words";
import { Heading, Line, Panel, Problem, Table, linkTo } from "../parts/common";
import { Ago, Hold, Word } from "../parts/sites";

function Said({ view, report, old }: { view: View; report: Report; old: boolean }) {
  const { versions, sources, apps, problems, omitted } = report;
  const backup = backupTime(report);
  const title = (text: string) => (old ? `${text}, before it fell silent` : text);
  return (
    <>
      <Panel title={title("Its last report")}>
        <dl class="summary">
          <Line name="Nodes">{`${report.nodesInReach} of ${report.nodes} in reach`}</Line>
          {versions && <Line name="Version">{versions.join(", ")}</Line>}
          <Line name="Last backup">{backup === undefined ? "none known" : <Ago time={backup - view.skew} />}</Line>
        </dl>
        {!!omitted && <p class="note">{omitted} more did not fit into the report.</p>}
      </Panel>
      {problems && (
        <Panel title={title("Problems")}>
          <Table
            label="Problems of the site"
            items={problems}
            columns={[
              { head: "Severity", class: "tenth", cell: (p) => <Word word={p.severity} old={old} /> },
              { head: "Problem", class: "said", cell: (p) => p.summary },
            ]}
          />
        </Panel>
      )}
      {sources && (
        <Panel title={title("Sources")}>
          <Table
            label="Sources"
            items={sources}
            columns={[
              { head: "Name", class: "said", cell: (s) => <b>{s.name}</b> },
              { head: "Release", class: "said", cell: (s) => s.release },
              { head: "Commit", cell: (s) => s.commit && <code>{shortCommit(s.commit)}</code> },
              { head: "State", cell: (s) => <Word word={s.state} old={old} /> },
              { head: "Message", class: "said half", cell: (s) => s.message },
            ]}
          />
        </Panel>
      )}
      {apps && (
        <Panel title={title("Applications")}>
          <Table
            label="Applications"
            items={apps}
            columns={[
              { head: "Name", class: "said", cell: (app) => <b>{app.name}</b> },
              ...asked.map((question) => ({
                head: questions[question].name,
                cell: (app: (typeof apps)[number]) => (
                  <Word word={app[question] === "-" ? "does not apply" : app[question]} old={old} />
                ),
              })),
            ]}
          />
        </Panel>
      )}
    </>
  );
}

export function SitePage({ view, site, changed }: { view: View; site: Site; changed: () => void }) {
  const labels = labelsOf(site);
  return (
    <>
      <Heading title={`Site ${site.name}`}>
        <Hold view={view} resource="sites" of={site} done={changed} />
        <a class="button" href={linkTo({ page: "sites" })}>
          All sites
        </a>
      </Heading>
      <Problem text={site.rival && `A second cluster, ${site.rival}, calls with its token and is refused.`} />
      <dl class="panel summary">
        <Line name="State">
          <Word word={site.state} />
          {site.state === "silent"
            ? "It has missed three calls. Its applications may well be answering."
            : capital(site.message ?? "")}
        </Line>
        {site.report && (
          <Line name="Last heard">
            {site.lastHeard ? <Ago time={localTime(view, site.lastHeard)} /> : "not since the hub started"}
          </Line>
        )}
        {labels.length > 0 && (
          <Line name="Labels">
            {labels.map((label) => (
              <code key={label} class="value">
                {label}
              </code>
            ))}
          </Line>
        )}
      </dl>
      {site.report && <Said view={view} report={site.report} old={!today(site)} />}
    </>
  );
}
