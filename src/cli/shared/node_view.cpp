#include "cli/shared/node_view.hpp"

#include <boost/json.hpp>

#include "base/json.hpp"

namespace grapevine::apps {

base::Result<IdSet> decode_ids(std::string_view line, std::string_view list) {
    const auto object = base::parse_json_object("node", line);
    if (!object) return tl::unexpected(object.error());
    const boost::json::value* items = object->if_contains(list);
    if (items == nullptr || !items->is_array()) return base::fail("node: no '" + std::string(list) + "' in the answer");
    IdSet ids;
    for (const boost::json::value& item : items->get_array()) {
        const auto id = item.is_object() ? base::string_member(item.get_object(), "id") : std::nullopt;
        if (!id) return base::fail("node: an item of '" + std::string(list) + "' without an id");
        if (base::string_member(item.get_object(), "type") != kObserverType) ids.insert(*id);
    }
    return ids;
}

NodeView::NodeView(io::Runtime& runtime, std::filesystem::path data_dir, std::function<void()> changed)
    : changed_(std::move(changed)),
      follower_(
          runtime, data_dir,
          {[this] {
               follower_.ask(Query::status);
               follower_.ask(Query::directory);
           },
           [this](const boost::json::object& event) { on_event(event); },
           [this](Query question, std::string_view line) { on_answer(question, line); }, [](const base::Error&) {}}) {}

// Ignores "updated" events. They change nothing in this view, and a query for each would keep an idle node busy.
void NodeView::on_event(const boost::json::object& event) {
    const std::string kind = base::text_in(event, "event");
    if (kind == "neighbor_up" || kind == "neighbor_down")
        follower_.ask(Query::status);
    else if (kind == "joined" || kind == "left" || kind == "died" || kind == "stale")
        follower_.ask(Query::directory);
}

void NodeView::on_answer(Query question, std::string_view line) {
    auto ids = decode_ids(line, question == Query::directory ? "nodes" : "neighbors");
    if (ids && question == Query::directory)
        directory_ = std::move(*ids);
    else if (ids)
        neighbors_ = std::move(*ids);
    changed_();
}

}  // namespace grapevine::apps
