#pragma once

// A thin wrapper of SQLite: one connection, cached statements, and values only as bound parameters.

#include <cstdint>
#include <functional>
#include <initializer_list>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <variant>

#include "base/result.hpp"
#include "base/time.hpp"

struct sqlite3;
struct sqlite3_stmt;

namespace grapevine::console {

// SQLite has no unsigned integers, so larger values saturate at INT64_MAX.
inline std::int64_t clamped(std::uint64_t number) {
    return static_cast<std::int64_t>(std::min<std::uint64_t>(number, std::numeric_limits<std::int64_t>::max()));
}

struct Blob {
    std::string_view bytes;
};
// The bytes that text and blobs refer to must live until the statement has run.
using SqlValue = std::variant<std::nullptr_t, std::int64_t, double, std::string_view, Blob>;
// Maps an empty string to NULL.
inline SqlValue or_null(const std::string& text) {
    return text.empty() ? SqlValue(nullptr) : SqlValue(std::string_view(text));
}

// A cursor over a running statement, which can be reused once the cursor is destroyed. The results of text() and blob()
// are valid until the next row.
class Rows {
public:
    Rows(sqlite3* database, sqlite3_stmt* statement) : database_(database), statement_(statement) {}
    Rows(Rows&& other) noexcept;
    Rows& operator=(Rows&&) = delete;
    ~Rows();

    // Returns false at the end or on an error; check status().
    bool next();
    [[nodiscard]] base::Status status() const;

    [[nodiscard]] std::int64_t integer(int column) const;
    [[nodiscard]] std::uint64_t natural(int column) const;  // 0 if it is negative.
    [[nodiscard]] double real(int column) const;
    [[nodiscard]] std::string_view text(int column) const;
    [[nodiscard]] std::string_view blob(int column) const { return text(column); }
    [[nodiscard]] bool is_null(int column) const;

private:
    sqlite3* database_;
    sqlite3_stmt* statement_;
    int state_ = 0;
};

class Database {
public:
    // Error codes: exhausted for a full disk or a reached page limit, busy when another process holds the file's lock,
    // denied, else failed. Messages begin with "store".
    static base::Result<Database> open(const std::string& path);
    Database(Database&&) = default;
    Database& operator=(Database&&) = default;

    // Several statements without parameters.
    base::Status script(const char* sql);
    // Runs one statement. `sql` must be a constant, because prepared statements are cached by its address.
    Rows query(const char* sql, std::initializer_list<SqlValue> values = {});
    base::Status execute(const char* sql, std::initializer_list<SqlValue> values = {});
    // The first column of the first row, or `fallback`.
    std::int64_t integer(const char* sql, std::initializer_list<SqlValue> values = {}, std::int64_t fallback = 0);

    [[nodiscard]] std::int64_t last_id() const;
    [[nodiscard]] std::int64_t changes() const;

    // Whether the last error was that the file is damaged, or no database.
    [[nodiscard]] bool is_damaged() const;

    // Later statements that run longer than `limit` fail with busy. Zero means no limit.
    void limit_time(base::Duration limit);

    // Rolls back on destruction unless committed.
    class Transaction {
    public:
        explicit Transaction(Database& database) : database_(database) {}
        ~Transaction();
        Transaction(const Transaction&) = delete;
        Transaction& operator=(const Transaction&) = delete;
        base::Status begin();
        base::Status commit();

    private:
        Database& database_;
        bool open_ = false;
    };

private:
    struct Close {
        void operator()(sqlite3* database) const;
    };
    struct Finalize {
        void operator()(sqlite3_stmt* statement) const;
    };
    struct Deadline {
        std::int64_t limit_ns = 0;
        std::int64_t ends_ns = 0;
    };

    explicit Database(sqlite3* database) : database_(database), deadline_(std::make_unique<Deadline>()) {}
    sqlite3_stmt* statement(const char* sql);
    static int on_progress(void* deadline);

    std::unique_ptr<sqlite3, Close> database_;
    std::unique_ptr<Deadline> deadline_;
    std::map<const char*, std::unique_ptr<sqlite3_stmt, Finalize>> statements_;  // By the constant's address.
};

}  // namespace grapevine::console
