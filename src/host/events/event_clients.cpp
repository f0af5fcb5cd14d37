#include "host/events/event_clients.hpp"

#include <utility>

#include <boost/json/serialize.hpp>

#include "base/encoding.hpp"
#include "base/parsing.hpp"
#include "host/host.hpp"
#include "platform/net/stream_io.hpp"
#include "services/admission/health_codes.hpp"
#include "services/common/operation.hpp"
#include "services/topics/event_views.hpp"

namespace grapevine::host {

base::Result<std::optional<base::ByteView>> peek_client_frame(base::ByteView buffer) {
    if (buffer.size() < kClientFrameHeadBytes) return std::nullopt;
    const std::size_t size = base::big_endian(buffer.first(kClientFrameHeadBytes));
    if (const auto fits = wire::check_event(size, {}); !fits) return tl::unexpected(fits.error());
    if (buffer.size() - kClientFrameHeadBytes < size) return std::nullopt;
    return std::optional(buffer.subspan(kClientFrameHeadBytes, size));
}

template <typename Use>
auto EventClients::with(Id id, Use use) {
    return [self = std::weak_ptr(self_), id, use](const auto&... arguments) {
        const auto clients = self.lock();
        if (!clients) return;
        if (const auto client = (*clients)->clients_.find(id); client != (*clients)->clients_.end()) {
            use(client->second, arguments...);
            (*clients)->schedule(id, client->second);
        }
    };
}

EventClients::~EventClients() {
    while (!clients_.empty())
        drop(clients_.begin()->first);
}

void EventClients::add(io::Fd socket, std::variant<services::PubRequest, services::SubRequest> request) {
    const Id id = ++last_;
    auto watch = host_.runtime().watch(socket.get(), [this, id] { on_readable(id, clients_.at(id)); });
    if (!watch) return;
    Client& client = clients_[id];
    client.socket = std::move(socket);
    client.request = std::move(request);
    client.watch = std::move(*watch);
    boost::json::object begun{{"node", host_.stack().node().own_name()}};
    if (const std::string why = host_.view().why_shut_out(); !why.empty()) begun["shut_out"] = why;
    say(client, services::encode_control_answer(begun));
    schedule(id, client);
}

void EventClients::drop(Id id) {
    const Client& client = clients_.at(id);
    if (client.subscription) host_.events().unsubscribe(*client.subscription);
    if (client.answered < client.accepted) host_.events().withdraw(id);
    clients_.erase(id);
}

void EventClients::say(Client& client, std::string_view line) {
    client.out.append(line).push_back('\n');
}

void EventClients::on_readable(Id id, Client& client) {
    const std::span<std::uint8_t> buffer = host_.runtime().scratch(kBufferBytes).first(kBufferBytes);
    const io::Transfer got = io::receive_some(client.socket.get(), buffer);
    if (got.would_block) return;
    if (!client.subscription || std::get<services::SubRequest>(client.request).membership)
        client.in.append(buffer.first(got.bytes));
    client.has_ended = client.has_ended || got.is_end();
    serve(id, client);
}

void EventClients::schedule(Id id, Client& client) {
    if (client.task.is_pending()) return;
    client.task.defer(host_.runtime(), [this, id] { serve(id, clients_.at(id)); });
}

void EventClients::serve(Id id, Client& client) {
    const auto* sub = std::get_if<services::SubRequest>(&client.request);
    if (!client.is_over && sub == nullptr) publish(id, client, std::get<services::PubRequest>(client.request));
    if (!client.is_over && sub != nullptr && !client.subscription) subscribe(id, client, *sub);
    if (!client.is_over && client.subscription) settle(client);
    if (!client.is_over && client.subscription) deliver(id, client, *sub);
    if (client.has_ended || client.awaits_room || client.is_over)
        client.watch.pause_reading();
    else
        client.watch.resume_reading();
    write(id, client);
}

void EventClients::publish(Id id, Client& client, const services::PubRequest& request) {
    wire::EventHeaders headers = request.headers;
    if (!request.id.empty()) headers.emplace_back(wire::kEventIdHeader, request.id);
    while (!client.awaits_room && !client.error) {
        const auto frame = peek_client_frame(client.in.view());
        if (!frame) client.error = frame.error();
        if (!frame || !*frame) break;
        const auto stored = with(id, [](Client& same, const base::Status& status) {
            if (status && same.stored == same.answered) ++same.stored;
            if (!status && !same.error) same.error = status.error();
            ++same.answered;
        });
        if (!request.id.empty())
            headers.back().second =
                request.id + (client.accepted == 0 ? "" : ':' + std::to_string(client.accepted + 1));
        const std::uint64_t duplicates = host_.events().engine().counters().duplicates;
        const auto position = host_.events().publish(request.topic, headers, **frame, request.copies, stored, id);
        if (position) {
            ++client.accepted;
            client.duplicates += host_.events().engine().counters().duplicates - duplicates;
            client.in.consume(kClientFrameHeadBytes + (*frame)->size());
        } else if (position.error().code == base::ErrorCode::busy) {
            client.awaits_room = true;
            host_.events().await_room(with(id, [](Client& same) { same.awaits_room = false; }));
        } else {
            client.error = position.error();
        }
    }
    client.has_ended = client.has_ended || client.error;
    client.is_over = client.has_ended && !client.awaits_room && client.answered == client.accepted;
    if ((client.out.empty() || client.is_over) && std::exchange(client.told, client.stored) != client.stored)
        say(client, R"({"stored":)" + std::to_string(client.stored) +
                        (client.duplicates == 0 ? "" : R"(,"duplicates":)" + std::to_string(client.duplicates)) + "}");
    if (client.is_over && client.error) say(client, services::encode_control_error(*client.error));
    // Drop the client if it disconnects, instead of waiting for keepers that may never come.
    if ((client.has_ended || client.awaits_room) && !client.is_over) client.watch.when_failed([this, id] { drop(id); });
}

void EventClients::subscribe(Id id, Client& client, const services::SubRequest& request) {
    const auto fail = [&](const base::Error& error) {
        say(client, services::encode_control_error(error));
        client.is_over = true;
    };
    base::Result<wire::Cursor> cursor = wire::Cursor{request.pattern, request.start, {}, true, request.wants_last};
    if (request.has_cursor) {
        const auto frame = peek_client_frame(client.in.view());
        if (!frame) return fail(frame.error());
        client.is_over = !*frame && client.has_ended;
        if (!*frame) return;
        if (!(*frame)->empty()) cursor = wire::parse_cursor(base::as_text(**frame), request.pattern);
        client.in.clear();
    }
    if (!cursor) return fail(cursor.error());
    const auto readable = with(id, [](Client&) {});
    const auto begun = request.membership
                           ? host_.events().join(*request.membership, readable)
                           : host_.events().subscribe(std::move(*cursor), wire::ReaderRole::subscriber, readable);
    if (!begun) return fail(begun.error());
    client.subscription = *begun;
    if (request.has_cursor) send_cursor(client);
}

void EventClients::send_cursor(Client& client) {
    std::string text = wire::cursor_text(host_.events().engine().cursor(*client.subscription));
    if (text == client.cursor) return;
    client.cursor = std::move(text);
    say(client, R"({"event":"cursor","cursor":")" + client.cursor + "\"}");
}

// A frame is a receipt, followed by a blank and the reason if the event has failed. An empty one asks for the end.
void EventClients::settle(Client& client) {
    auto frame = peek_client_frame(client.in.view());
    for (; frame && *frame; frame = peek_client_frame(client.in.view())) {
        const std::string_view text = base::as_text(**frame), number = text.substr(0, text.find(' '));
        const std::uint64_t receipt = base::parse_number("receipt", number, 1, services::kExactInJsonMax).value_or(0);
        const bool is_done = number.size() == text.size();
        if (client.unsettled.erase(receipt) > 0)
            host_.events().settle(*client.subscription, receipt,
                                  is_done ? wire::GroupOutcome::done : wire::GroupOutcome::failed,
                                  is_done ? "" : text.substr(number.size() + 1));
        else if (text.empty())
            client.wants_more = false;
        else
            frame = base::invalid("receipt '" + base::printable(number) + "': is not that of an unsettled event");
        if (!frame) break;
        client.in.consume(kClientFrameHeadBytes + text.size());
    }
    if (frame) return;
    say(client, services::encode_control_error(frame.error()));
    client.is_over = true;
}

std::optional<base::Error> EventClients::expulsion(Id id, Client& client) {
    const telemetry::HealthIssue* issue = host_.health().find(services::kExpelled);
    if (issue == nullptr || !client.unsettled.empty()) return std::nullopt;
    if (!client.has_caught_up && !std::get<services::SubRequest>(client.request).membership) return std::nullopt;
    if (issue->since + kExpelledFor <= host_.now()) return base::Error{base::ErrorCode::denied, issue->text};
    client.expelled_timer.at(host_.runtime(), issue->since + kExpelledFor, kCursorEvery, with(id, [](Client&) {}));
    return std::nullopt;
}

void EventClients::deliver(Id id, Client& client, const services::SubRequest& request) {
    const std::size_t before = client.out.size();
    while (!client.has_ended && client.wants_more && client.out.size() < kBufferBytes) {
        const auto item = host_.events().next(*client.subscription);
        if (!item) break;
        if (const auto* complaint = std::get_if<topics::Complaint>(&*item); complaint != nullptr && complaint->fatal) {
            client.is_over = true;
            return say(client, services::encode_control_error({*complaint->fatal, complaint->text}));
        }
        boost::json::object line = services::json_of(host_.view(), *item);
        if (const auto* end = std::get_if<topics::CaughtUp>(&*item); end != nullptr && end->unreachable > 0)
            line["waiting_for"] =
                services::json_of(host_.view(), host_.events().engine().status(*client.subscription).awaited);
        client.has_caught_up = client.has_caught_up || std::holds_alternative<topics::CaughtUp>(*item);
        say(client, boost::json::serialize(line));
        const auto* event = std::get_if<topics::Event>(&*item);
        if (event == nullptr) continue;
        say(client, base::as_text(event->content.payload));
        if (event->receipt != 0) client.unsettled.insert(event->receipt);
        client.wants_more = ++client.delivered != request.count;
    }
    client.is_over = client.has_ended || (!client.wants_more && client.unsettled.empty());
    const auto error = client.is_over || client.out.size() >= kBufferBytes ? std::nullopt : expulsion(id, client);
    client.is_over = client.is_over || error;
    if (client.is_over && request.has_cursor) send_cursor(client);
    if (client.is_over) return say(client, error ? services::encode_control_error(*error) : R"({"event":"end"})");
    if (!request.has_cursor || client.cursor_timer.is_pending() || client.out.size() == before) return;
    client.cursor_timer.at(host_.runtime(), host_.now() + kCursorEvery, kCursorEvery / 2,
                           with(id, [this](Client& same) {
                               if (!same.is_over) send_cursor(same);
                           }));
}

void EventClients::write(Id id, Client& client) {
    if (client.is_blocked) return;
    const std::string_view rest = std::string_view(client.out).substr(client.written);
    const io::Transfer sent = rest.empty() ? io::Transfer() : io::send_some(client.socket.get(), base::as_bytes(rest));
    if (sent.error != 0) return drop(id);
    client.written += sent.bytes;
    if (client.written == client.out.size()) {
        if (client.is_over) return drop(id);
        const bool has_more = client.out.size() >= kBufferBytes || client.told != client.stored;
        client.written = 0;
        client.out.clear();
        if (client.out.capacity() > 2 * kBufferBytes) client.out.shrink_to_fit();
        if (!has_more) return;
    }
    // Yield even if more output is ready, so that other clients get a turn.
    client.is_blocked = true;
    client.watch.when_writable(with(id, [](Client& same) { same.is_blocked = false; }));
}

}  // namespace grapevine::host
