// The topology of hundreds: a dot for each node, on a canvas that can be moved and zoomed.

import { useEffect, useLayoutEffect, useRef, useState } from 'react';
import { href, navigate } from '../../core/route';
import { Link } from '../../ui/Link';
import { useThemeKey } from '../../ui/Shell';
import { ARROWS, nextInDirection } from '../arrows';
import { pairOf } from '../links';
import { HEALTH, healthOf } from '../looks';
import { Tip, type Pointed } from '../Tip';
import type { ViewProps } from '../view';
import { cameraText, type Camera } from './camera';
import { Scene } from './scene';

const ZOOM_STEP = 1.25;
const MOVE_PX = 60;

export interface GraphProps extends ViewProps {
  camera: Camera | null; // null fits.
  onCamera: (camera: Camera | null) => void; // After a movement; null is the view of everything.
}

export function Graph(props: GraphProps): React.JSX.Element {
  const { store, meshes, shown, selected, selectedLink, onSelect, onSelectLink } = props;
  const theme = useThemeKey();
  const canvas = useRef<HTMLCanvasElement>(null);
  const scene = useRef<Scene | null>(null);
  const latest = useRef(props);
  latest.current = props;
  const [pointed, setPointed] = useState<Pointed | null>(null);
  const [broken, setBroken] = useState(false);

  useLayoutEffect(() => {
    const context = canvas.current?.getContext('2d', { alpha: false });
    if (!canvas.current || !context) return setBroken(true);
    const made = new Scene(
      canvas.current,
      context,
      () => latest.current,
      latest.current.camera,
      (camera) => latest.current.onCamera(camera),
    );
    scene.current = made;
    return () => made.stop();
  }, [store]);
  useEffect(() => scene.current?.show(props.camera), [props.camera && cameraText(props.camera)]);
  useEffect(() => scene.current?.recolour(), [theme]);
  useEffect(() => scene.current?.relayout(), [meshes.join(' ')]);
  useEffect(() => scene.current?.repaint(), [shown, selected, selectedLink]);

  if (broken) {
    return (
      <p className="empty">
        This browser does not draw on a canvas.{' '}
        <Link to={href('topology', '', { level: 'meshes' })}>The view by meshes</Link> needs none.
      </p>
    );
  }
  const zoom = (factor: number): void =>
    scene.current?.steer({ ...scene.current.camera, k: scene.current.camera.k * factor });
  const point = ({ nativeEvent: { offsetX: x, offsetY: y } }: React.MouseEvent) => scene.current?.point({ x, y });
  const onKeyDown = (event: React.KeyboardEvent): void => {
    const arrow = ARROWS[event.key];
    if (!scene.current || event.ctrlKey || event.metaKey || event.altKey) return;
    const { x, y, k } = scene.current.camera;
    if (arrow && event.shiftKey)
      scene.current.steer({ k, x: x + (arrow[0] * MOVE_PX) / k, y: y + (arrow[1] * MOVE_PX) / k });
    else if (arrow) {
      const next = nextInDirection(scene.current.plan.places, selected, ...arrow) ?? selected;
      scene.current.reveal(next);
      onSelect(next);
    } else if (event.key === 'Enter' && selected) navigate(href('nodes', selected));
    else if (event.key === '0') scene.current.steer(null);
    else if ('+=-'.includes(event.key)) zoom(event.key === '-' ? 1 / ZOOM_STEP : ZOOM_STEP);
    else return;
    event.preventDefault();
  };
  const node = store.nodes.get(selected ?? '');
  return (
    <div className="topology graph">
      <canvas
        ref={canvas}
        className={pointed ? 'pointing' : undefined}
        tabIndex={0}
        role="application"
        aria-label={`Graph of ${meshes.length === 1 ? meshes[0] : `${meshes.length} meshes`}`}
        aria-describedby="graph-keys"
        onKeyDown={onKeyDown}
        onPointerMove={(event) => {
          const found = event.buttons === 0 ? point(event) : undefined;
          setPointed(found?.node || found?.link ? { x: event.clientX, y: event.clientY, ...found } : null);
        }}
        onPointerLeave={() => {
          scene.current?.point(null);
          setPointed(null);
        }}
        onClick={(event) => {
          const found = point(event);
          const link = store.links.get(found?.link ?? '');
          if (link) onSelectLink(pairOf(link));
          else onSelect(found?.node ?? null);
        }}
      />
      <span className="zoom" role="group" aria-label="Zoom">
        <button type="button" onClick={() => zoom(ZOOM_STEP)} aria-label="Zoom in">
          +
        </button>
        <button type="button" onClick={() => zoom(1 / ZOOM_STEP)} aria-label="Zoom out">
          −
        </button>
        <button type="button" onClick={() => scene.current?.steer(null)}>
          Fit
        </button>
      </span>
      {pointed && <Tip at={pointed} store={store} />}
      <p id="graph-keys" className="hidden">
        Arrow keys go from node to node, Enter opens one, Escape lets go. Plus and minus zoom, 0 shows everything, Shift
        with an arrow moves the view.
      </p>
      <p className="hidden" aria-live="polite">
        {node && `${node.name}, ${HEALTH[healthOf(node)].words}`}
      </p>
    </div>
  );
}
