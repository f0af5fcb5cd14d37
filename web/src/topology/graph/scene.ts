// A graph that lives: it follows the store, its size and the reader's gestures, and paints when one of them has changed
// it. Gestures are d3-zoom's.

import { select } from 'd3-selection';
import { zoom, zoomIdentity, type D3ZoomEvent } from 'd3-zoom';
import type { Changes } from '../../live/store';
import type { ViewProps } from '../view';
import { cameraText, clampedZoom, fit, fromScreen, ZOOM_MAX, ZOOM_MIN, type Camera, type Size } from './camera';
import { fittingLayout, type Layout, type Place } from './layout';
import { Painter, radiusOf } from './paint';
import { LINK_PX, linkAt, NODE_PX, nodeAt } from './pick';

const SIDE_MIN = 200; // CSS pixels. A layout needs some room.
const ROWS_MS = 250; // Changes of the store are painted so often, which is as fast as anybody reads.

export class Scene {
  plan: Layout = { width: 0, height: 0, lanes: [], places: new Map(), slots: new Map(), radius: 10 };
  camera: Camera;
  private size: Size = { width: SIDE_MIN, height: SIDE_MIN };
  private fitted: boolean;
  private hovered: string | null = null;
  private isLaidOut = true;
  private frames = 0;
  private frame = 0;
  private timer = 0;
  private readonly painter: Painter;
  private readonly gestures = zoom<HTMLCanvasElement, unknown>().scaleExtent([ZOOM_MIN, ZOOM_MAX]).clickDistance(4);
  private readonly stops: (() => void)[] = [];

  constructor(
    private readonly canvas: HTMLCanvasElement,
    context: CanvasRenderingContext2D,
    private readonly view: () => ViewProps,
    camera: Camera | null, // null: all of it.
    private readonly moved: (camera: Camera | null) => void,
  ) {
    this.painter = new Painter(context);
    this.camera = camera ?? { x: 0, y: 0, k: 1 };
    this.fitted = camera === null;
    type Gesture = D3ZoomEvent<HTMLCanvasElement, unknown>;
    this.gestures.on('zoom', ({ transform, sourceEvent }: Gesture) => {
      const [x, y] = transform.invert([this.size.width / 2, this.size.height / 2]);
      this.camera = { x, y, k: transform.k };
      if (sourceEvent) this.fitted = false;
      this.repaint();
    });
    this.gestures.on('end', ({ sourceEvent }: Gesture) => sourceEvent && !this.fitted && moved(this.camera));
    select(canvas).call(this.gestures).on('dblclick.zoom', null);
    const watcher = new ResizeObserver(() => {
      this.size = { width: Math.max(SIDE_MIN, canvas.clientWidth), height: Math.max(SIDE_MIN, canvas.clientHeight) };
      this.relayout();
    });
    watcher.observe(canvas);
    this.stops.push(
      () => watcher.disconnect(),
      view().store.subscribe((changes) => this.changed(changes)),
    );
  }

  stop(): void {
    for (const stop of this.stops) stop();
    select(this.canvas).on('.zoom', null);
    this.gestures.on('end', null);
    window.clearTimeout(this.timer);
    window.cancelAnimationFrame(this.frame);
  }

  relayout(): void {
    const { store, meshes } = this.view();
    const lanes = meshes.map((mesh) => ({ mesh, nodes: store.nodesOf(mesh) }));
    this.plan = fittingLayout(lanes, this.size.width, this.size.height, this.plan);
    this.look(this.fitted ? fit(this.plan, this.size) : this.camera);
  }

  // null: all of it.
  show(camera: Camera | null): void {
    this.fitted = camera === null;
    if (!camera || cameraText(camera) !== cameraText(this.camera)) this.look(camera ?? fit(this.plan, this.size));
  }

  // The same by the reader's wish.
  steer(camera: Camera | null): void {
    this.show(camera);
    this.moved(camera && this.camera);
  }

  // Moves the view if this node is outside it.
  reveal(id: string | null): void {
    const place = this.plan.places.get(id ?? '');
    const { x, y, k } = this.camera;
    if (place && (Math.abs(place.x - x) * k > this.size.width / 2 || Math.abs(place.y - y) * k > this.size.height / 2))
      this.steer({ ...place, k });
  }

  recolour(): void {
    this.painter.forget();
    this.repaint();
  }

  // What is at this place of the canvas; null: the pointer has left it.
  point(at: Place | null): { node: string | null; link: string | null } {
    const { camera, plan } = this;
    const place = at && fromScreen(camera, this.size, at);
    const reach = (radiusOf(this) + NODE_PX) / camera.k;
    const link = place && linkAt(this.painter.curves, place, LINK_PX / camera.k);
    const node = place && nodeAt(plan.places, place, link ? radiusOf(this) / camera.k : reach);
    if (node !== this.hovered) this.repaint();
    this.hovered = node;
    return { node, link: node === null ? link : null };
  }

  repaint(): void {
    this.frame ||= window.requestAnimationFrame(() => {
      this.frame = 0;
      const { plan, camera, size, hovered } = this;
      this.painter.paint({ ...this.view(), plan, camera, size, hovered });
      this.frames += 1;
      this.canvas.dataset['frames'] = String(this.frames); // For whoever measures.
    });
  }

  private look({ x, y, k }: Camera): void {
    const { width, height } = this.size;
    const transform = zoomIdentity
      .translate(width / 2, height / 2)
      .scale(clampedZoom(k))
      .translate(-x, -y);
    select(this.canvas).call(this.gestures.transform, transform);
  }

  private changed({ structure, nodes, links }: Changes): void {
    if (structure) this.isLaidOut = false;
    if (!structure && links.size === 0 && ![...nodes].some((id) => this.plan.places.has(id))) return;
    this.timer ||= window.setTimeout(() => {
      this.timer = 0;
      if (this.isLaidOut) this.repaint();
      else this.relayout();
      this.isLaidOut = true;
    }, ROWS_MS);
  }
}
