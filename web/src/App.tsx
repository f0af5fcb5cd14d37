import { useRoute, type Route } from './core/route';
import { Shell } from './ui/Shell';
import { Boundary } from './ui/Boundary';
import { Empty } from './ui/Empty';
import { Alerts } from './pages/Alerts';
import { Cache } from './pages/Cache';
import { Chaos } from './pages/Chaos';
import { Charts } from './pages/Charts';
import { Hosts } from './pages/Hosts';
import { Members } from './pages/Members';
import { Messages } from './pages/Messages';
import { NodeDetail } from './pages/NodeDetail';
import { Nodes } from './pages/Nodes';
import { Paths } from './pages/Paths';
import { Services } from './pages/Services';
import { Tests } from './pages/Tests';
import { Timeline } from './pages/Timeline';
import { Topics } from './pages/Topics';
import { Topology } from './pages/Topology';
import { Boot, TracePage, Traces } from './pages/Traces';
import { VerdictBar } from './pages/VerdictBar';

function View({ route: { page, rest, query } }: { route: Route }): React.JSX.Element {
  switch (page) {
    case 'hosts':
      return <Hosts query={query} />;
    case 'topology':
      return <Topology query={query} />;
    case 'nodes':
      return rest === '' ? <Nodes query={query} /> : <NodeDetail key={rest} id={rest} />;
    case 'paths':
      return <Paths query={query} />;
    case 'cache':
      return <Cache query={query} />;
    case 'topics':
      return <Topics query={query} />;
    case 'members':
      return <Members query={query} />;
    case 'timeline':
      return <Timeline query={query} />;
    case 'messages':
      return <Messages query={query} />;
    case 'traces':
      return rest === '' ? <Traces query={query} /> : <TracePage key={rest} id={rest} query={query} />;
    case 'boot':
      return <Boot query={query} />;
    case 'services':
      return <Services query={query} />;
    case 'charts':
      return <Charts query={query} />;
    case 'alerts':
      return <Alerts query={query} />;
    case 'chaos':
      return <Chaos query={query} />;
    case 'tests':
      return <Tests />;
    case 'missing':
      return (
        <section className="page" aria-labelledby="title">
          <h1 id="title">Not found</h1>
          <Empty>There is no such page. All pages are on the left, behind “Pages” on a small screen.</Empty>
        </section>
      );
  }
}

export function App(): React.JSX.Element {
  const route = useRoute();
  return (
    <Shell route={route}>
      <VerdictBar />
      <Boundary key={`${route.page}/${route.rest}`}>
        <View route={route} />
      </Boundary>
    </Shell>
  );
}
