#pragma once

// Reads what a node sends to a subscriber on its control socket (host/events/event_clients.hpp), and prints it.

#include <optional>
#include <string>
#include <string_view>

#include <boost/json/object.hpp>

#include "cli/command.hpp"

namespace grapevine::apps {

// Adds where to begin to a request. `from` is the value of `flag`.
base::Status add_start(boost::json::object& request, std::string_view flag, const std::string& from);

class EventLines {
protected:
    // `received` is what has followed the node's first answer. `parsed` must outlive this object.
    EventLines(const cli::Parsed& parsed, std::string received);
    ~EventLines() = default;

    virtual void on_event(boost::json::object& event, std::string_view payload) = 0;
    virtual base::Status on_cursor(const std::string& /*cursor*/) { return {}; }
    // Asks the node for the end of the subscription.
    virtual void finish() = 0;
    [[nodiscard]] virtual bool is_interrupted() const = 0;

    void receive(int socket);
    // Handles the lines that are complete, and prints what show() was given.
    void take_all();
    void show(boost::json::object& event, std::string_view payload);
    // Ends the subscription if stdout does not take the text.
    void write(std::string_view text);
    // The exit code, once the subscription is over.
    [[nodiscard]] const std::optional<int>& code() const { return code_; }
    [[nodiscard]] const cli::Parsed& parsed() const { return parsed_; }

private:
    void flush();
    void take_other(const boost::json::object& line);
    [[nodiscard]] int closing_code() const;

    const cli::Parsed& parsed_;
    bool is_json_, is_terminal_;
    std::string in_, out_;
    bool is_incomplete_ = false, has_caught_up_ = false;
    std::optional<int> code_;
};

// Describes a row of the lists "unanswered" and "waiting_for". Its holder is empty if it is about a whole mesh.
std::string awaited_words(const boost::json::object& row);

}  // namespace grapevine::apps
